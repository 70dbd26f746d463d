// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>Creates the arguments that name objects. The shell completes them by the first word of their name.</summary>
internal static class ObjectArguments
{
    public static Argument<string> Id(string kind, string suffix = "ID", string help = "") =>
        new($"{kind} {suffix}") { Description = $"ID or name of the {kind}. The first 4 characters of the ID are enough{help}" };

    public static Argument<string[]> Ids(string kind, string suffix = "ID", string help = "") =>
        new($"{kind} {suffix}")
        {
            Description = $"IDs or names of {kind}s. The first 4 characters of an ID are enough{help}",
            Arity = ArgumentArity.OneOrMore,
        };
}
