// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Samples.RaftTool.Commands;

/// <summary>The <c>swarm-rafttool dump-object</c> command, which prints store objects as of the last committed entry.</summary>
internal static class DumpObjectCommand
{
    private static readonly Dictionary<string, Func<StoreView, IEnumerable<IStoreObject>>> Kinds = new(StringComparer.Ordinal)
    {
        ["node"] = static s => s.All<Node>(),
        ["service"] = static s => s.All<Service>(),
        ["task"] = static s => s.All<ClusterTask>(),
        ["network"] = static s => s.All<Network>(),
        ["cluster"] = static s => s.All<Cluster>(),
        ["secret"] = static s => s.All<Secret>(),
        ["config"] = static s => s.All<Config>(),
        ["resource"] = static s => s.All<Resource>(),
        ["extension"] = static s => s.All<Api.Objects.Extension>(),
        ["volume"] = static s => s.All<Volume>(),
    };

    /// <summary>Creates the command.</summary>
    /// <param name="directoryOptions">The state directory options.</param>
    /// <param name="output">Receives the output.</param>
    public static Command Build(StateDirectoryOptions directoryOptions, TextWriter output)
    {
        Argument<string> type = new("type") { Description = string.Join(", ", Kinds.Keys) };
        Option<string> id = new("--id") { Description = "Only print the object with this ID", HelpName = "id" };
        Option<string> name = new("--name") { Description = "Only print the object with this name", HelpName = "name" };
        Option<bool> redact = StateDirectoryOptions.Redact();
        const string Description = "Print store objects from the snapshot and the log";
        return directoryOptions.CreateCommand("dump-object", Description, [type, id, name, redact], (manager, flags) =>
        {
            string kind = flags.GetRequiredValue(type);
            Func<StoreView, IEnumerable<IStoreObject>> all = Kinds.GetValueOrDefault(kind)
                ?? throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"unknown type '{kind}'. Use one of these types: {string.Join(", ", Kinds.Keys)}"
                );
            string? wantedId = flags.GetValue(id);
            string? wantedName = flags.GetValue(name);
            IStoreObject[] found =
            [
                .. all(manager.Replay())
                    .Where(o => wantedId is null || o.Id == wantedId)
                    .Where(o => wantedName is null || o.Name.Equals(wantedName, StringComparison.OrdinalIgnoreCase)),
            ];
            if (found.Length == 0 && (wantedId ?? wantedName) is { } desired)
            {
                throw new SwarmException(SwarmErrorCode.NotFound, $"there is no {kind} {desired}");
            }

            foreach (IMessage o in found)
            {
                if (flags.GetValue(redact))
                {
                    Redactor.Redact(o);
                }

                output.WriteLine(Text.Of(o));
            }

            return 0;
        });
    }
}
