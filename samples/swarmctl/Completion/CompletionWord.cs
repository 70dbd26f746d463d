// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Samples.Swarmctl;

/// <summary>A word that can follow on a command line.</summary>
/// <param name="Value">The word.</param>
/// <param name="Description">One line for shells that show descriptions. Can be empty.</param>
internal readonly record struct CompletionWord(string Value, string Description);
