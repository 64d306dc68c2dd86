# frozen_string_literal: true

# The first tables: the common column types, references and indexes.
class CreateLibrary < ActiveRecord::Migration[6.1]
  def change
    create_authors
    create_books
    add_index :books, %i[author_id published_on], order: { published_on: :desc }, where: 'published_on IS NOT NULL'
    add_check_constraint :books, 'price >= 0', name: 'price_not_negative'
  end

  def create_authors
    create_table :authors, comment: 'People who write' do |t|
      t.string :name, null: false, limit: 80, comment: 'As printed'
      t.string :email
      t.jsonb :settings, default: {}, null: false
      t.inet :last_address
      t.integer :books_count, default: 0, null: false
      t.timestamps
      t.index 'lower(email)', unique: true, name: 'index_authors_on_lower_email'
    end
  end

  def create_books
    create_table :books do |t|
      t.references :author, null: false, foreign_key: { on_delete: :cascade }
      t.string :title, null: false
      t.decimal :price, precision: 8, scale: 2, default: 0
      t.text :tags, array: true, default: []
      t.date :published_on
      t.string :pages
      t.binary :cover
      t.integer :lock_version, default: 0, null: false
    end
  end
end
