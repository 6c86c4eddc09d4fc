// A local embedding model: a text's vector has the counts of three words.
const embed = (text) => ["cat", "dog", "fish"].map((animal) => text.split(" ").filter((word) => word === animal).length);

export const embeddings = {
  embedQuery: async (text) => embed(text),
  embedDocuments: async (texts) => texts.map(embed),
};

/** In order of their cosine distance from "cat": 0, 0.1056, 0.2929 and 1. */
export const texts = ["the cat sleeps", "a cat and a cat chase a dog", "the dog and the cat", "a fish swims"];
