# frozen_string_literal: true

require 'active_record'
require 'active_record/fixtures'
require 'stringio'

# Validates without case, which asks the catalog about `lower`.
class Author < ActiveRecord::Base
  has_many :books, dependent: :delete_all
  validates :email, uniqueness: { case_sensitive: false }
end

# Has optimistic locking and a counter in its author.
class Book < ActiveRecord::Base
  belongs_to :author, counter_cache: true
end

# A model over an updatable view.
class CheapBook < ActiveRecord::Base
  self.primary_key = :id
end

def connection
  ActiveRecord::Base.connection
end

def schema
  ActiveRecord::SchemaDumper.dump(connection, StringIO.new).string
end

def failure
  yield
  'no error'
rescue ActiveRecord::ActiveRecordError => e
  e.class.name
end

ActiveRecord::Base.establish_connection(ENV.fetch('DATABASE_URL'))
ActiveRecord::Migration.verbose = false
migrations = ActiveRecord::MigrationContext.new(File.join(__dir__, 'migrate'), ActiveRecord::SchemaMigration)
migrations.migrate
migrations.rollback(2)
p connection.tables.sort
migrations.migrate
p migrations.current_version, connection.views

File.write(ARGV.fetch(0), dumped = schema)
puts dumped
load ARGV.fetch(0)
puts "schema.rb loads to the same schema: #{schema == dumped}"
connection.execute('CREATE VIEW cheap_books AS SELECT id, title, price FROM books WHERE price < 10')

# Books come before their authors: the foreign keys are suspended meanwhile.
ActiveRecord::FixtureSet.create_fixtures(File.join(__dir__, 'fixtures'), %w[books authors])
austen = Author.find_by!(name: 'Jane Austen')
p austen.settings, austen.last_address, austen.books.order(:title).pluck(:title, :price, :tags, :published_on)

p Author.new(name: 'Twin', email: 'JANE@example.org').valid?
puts(failure { Author.new(name: 'Twin', email: 'JANE@example.org').save!(validate: false) })
puts(failure { Book.create!(author: austen, price: -1) })
puts(failure { connection.execute('INSERT INTO books (author_id) VALUES (0)') })

book = austen.books.create!(jacket: "\x00\xff".b, pages: 300)
stale = Book.find(book.id)
book.with_lock { book.update!(title: 'Sanditon') }
puts(failure { stale.update!(title: 'Lost') })
p book.reload.slice(:title, :jacket, :in_print), austen.reload.books_count

Book.transaction do
  CheapBook.find_by!(title: 'Emma').update!(price: 8)
  Book.transaction(requires_new: true) do
    Book.delete_all
    raise ActiveRecord::Rollback
  end
end
Book.upsert_all([{ id: book.id, author_id: austen.id, title: 'Lady Susan' }])
p CheapBook.order(:title).pluck(:title, :price), Author.joins(:books).group(:name).sum(:price)
p Book.where("'novel' = ANY (tags)").count, Author.eager_load(:books).first.books.size

connection.truncate_tables(*connection.tables)
p Book.count
