# frozen_string_literal: true

# Later changes: types, names, defaults, a table with UUID keys, and a view.
class ChangeLibrary < ActiveRecord::Migration[6.1]
  def up
    change_column :books, :pages, :integer, using: 'pages::integer'
    rename_column :books, :cover, :jacket
    add_column :books, :in_print, :boolean, default: true, null: false
    change_column_default :books, :title, 'Untitled'
    create_table :notes, id: :uuid do |t|
      t.references :book, foreign_key: true
      t.datetime :written_at, precision: 6, default: -> { 'CURRENT_TIMESTAMP' }
    end
    rename_table :notes, :reviews
    execute 'CREATE VIEW cheap_books AS SELECT id, title, price FROM books WHERE price < 10'
  end

  def down
    execute 'DROP VIEW cheap_books'
    drop_table :reviews
    change_column_default :books, :title, nil
    remove_column :books, :in_print
    rename_column :books, :jacket, :cover
    change_column :books, :pages, :string
  end
end
