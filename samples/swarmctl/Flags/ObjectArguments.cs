// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Creates arguments that identify objects. Shell completion infers the object kind from the first word of the argument name.
/// </summary>
internal static class ObjectArguments
{
    public static Argument<string> Id(string kind, string suffix = "ID", string help = "") =>
        new($"{kind} {suffix}") { Description = $"ID or name of the {kind}. The ID can be shortened to 4 characters{help}" };

    public static Argument<string[]> Ids(string kind, string suffix = "ID", string help = "") =>
        new($"{kind} {suffix}")
        {
            Description = $"IDs or names of {kind}s. IDs can be shortened to 4 characters{help}",
            Arity = ArgumentArity.OneOrMore,
        };
}
