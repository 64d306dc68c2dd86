// Defines models with enums, changes them, and works with rows in transactions.
import console from "node:console";
import process from "node:process";
import { DataTypes, Op, Sequelize } from "sequelize";

const sequelize = new Sequelize(process.env.DATABASE_URL ?? "", { logging: false, define: { timestamps: false } });

/** @param {string[]} roles */
function defineUser(roles) {
  return sequelize.define("user", {
    email: { type: DataTypes.STRING, unique: true, allowNull: false },
    role: { type: DataTypes.ENUM(...roles), defaultValue: "reader" },
    moods: DataTypes.ARRAY(DataTypes.ENUM("calm", "cross")),
    profile: DataTypes.JSONB,
  });
}

/** @param {string} title @param {unknown} value */
function show(title, value) {
  console.log(title, JSON.stringify(value));
}

defineUser(["reader", "admin"]);
await sequelize.sync({ force: true });
const User = defineUser(["reader", "editor", "admin"]);
const Post = sequelize.define("post", { title: DataTypes.TEXT, likes: { type: DataTypes.INTEGER, defaultValue: 0 } });
User.hasMany(Post, { onDelete: "CASCADE" });
// Adds the new label and the new table. With `alter`, Sequelize fails at an array of enums on either server.
await sequelize.sync();
await Post.sync({ alter: true });
const { role } = await sequelize.getQueryInterface().describeTable("users");
// Sequelize asks for the labels in no order.
show("roles", { ...role, special: [...role.special].sort() });

const ann = { where: { email: "ann@example.com" }, defaults: { role: "editor", moods: ["calm"], profile: { city: "Oslo" } } };
show("created", await User.findOrCreate(ann));
show("found", await User.findOrCreate(ann));
// The insert fails inside a temporary function, which catches the violation and returns its DETAIL.
await User.findOrCreate({ where: { role: "admin" }, defaults: { email: "ann@example.com" } }).catch(
  (/** @type {{ name: string, fields: unknown }} */ error) => show(error.name, error.fields),
);
await User.upsert({ email: "bob@example.com", role: "admin" });
await User.upsert({ email: "bob@example.com", role: "reader", moods: ["cross", "calm"] });

await sequelize.transaction(async (/** @type {unknown} */ transaction) => {
  const [user] = await User.findOrCreate({ ...ann, transaction });
  await Post.bulkCreate(["one", "two"].map((title) => ({ title, userId: user.id })), { transaction });
  await Post.increment("likes", { where: { title: { [Op.iLike]: "T%" } }, transaction });
});
const attributes = { exclude: ["id"] };
show("all", await User.findAll({ attributes, include: Post, order: [["role", "DESC"], [Post, "title", "ASC"]] }));
show("in Oslo", await User.count({ where: { "profile.city": "Oslo", moods: { [Op.contains]: ["calm"] } } }));
await User.destroy({ where: { role: "editor" } });
show("posts left", await Post.count());

await sequelize.drop({ cascade: true });
await sequelize.getQueryInterface().dropAllEnums();
show("tables left", await sequelize.getQueryInterface().showAllTables());
await sequelize.close();
