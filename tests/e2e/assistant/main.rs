//! Questions in words, documents, speech and the screen, and the OpenAI-compatible API.

mod ask;
mod chat_programs;
mod document_answers;
mod documents;
mod embedding;
mod forms;
mod general_tools;
mod index;
mod jobs;
mod language_model;
mod library;
mod model_loop;
mod models;
mod openai_api;
mod openai_clients;
mod printed_pages;
mod produced_files;
mod providers;
mod qdrant;
mod screen;
mod screen_rate;
mod scripts;
mod speech;
mod turns;
