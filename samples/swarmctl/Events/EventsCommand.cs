// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl events</c> command.</summary>
internal static class EventsCommand
{
    private static readonly Dictionary<string, Func<ClusterEvent, string, bool>> _filters = new(StringComparer.Ordinal)
    {
        ["type"] = static (e, value) => string.Equals(e.Kind.ToString(), value, StringComparison.OrdinalIgnoreCase),
        ["event"] = static (e, value) => string.Equals(e.Action, value, StringComparison.OrdinalIgnoreCase),
        ["name"] = static (e, value) => e.Name.StartsWith(value, StringComparison.Ordinal),
        ["service"] = static (e, value) => e.Service == value,
        ["node"] = static (e, value) => e.Node == value,
    };

    // Filter values are validated because a typo would otherwise match nothing and wait forever.
    private static readonly Dictionary<string, string[]> _values = new(StringComparer.Ordinal)
    {
        ["type"] = FilterFlag.ValuesOf<ObjectKind>(),
        ["event"] =
        [
            "create",
            "update",
            "remove",
            "assigned",
            "wait",
            "running",
            "stop",
            "complete",
            "shutdown",
            "failed",
            "rejected",
            "orphaned",
            "update-started",
            "update-completed",
            "update-paused",
            "canary-waits",
            "canary-promoted",
            "rollback-started",
            "rollback-completed",
            "rollback-paused",
            "unknown",
            "down",
            "ready",
            "disconnected",
            "active",
            "pause",
            "drain",
            "promote",
            "demote",
            "lead",
            "problem",
        ],
    };

    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        var filter = new FilterFlag("type=task, event=failed, service=web, node=node-1 or name=web.1", _filters.Keys, _values);
        var format = new FormatFlag();
        return cli.CreateCommand("events", "Stream cluster events in real time", [filter.Option, format.Option], async run =>
        {
            await foreach (ClusterEvent found in run.Client.Events.WatchAsync(cancellationToken: run.Cancellation))
            {
                if (filter.Matches(run, (key, value) => _filters[key](found, value)))
                {
                    Print(run, format, found);
                    run.ThrowIfOutputClosed();
                }
            }
        });
    }

    // Print one event per line, even as JSON, so that consumers can stream the output.
    private static void Print(Invocation run, FormatFlag format, ClusterEvent found)
    {
        string kind = found.Kind.ToString().ToLowerInvariant();
        string time = Human.FormatTime(Timestamp.FromDateTimeOffset(found.Time));
        Struct message = Structs.Of(
            ("time", Structs.Text(time)),
            ("type", Structs.Text(kind)),
            ("event", Structs.Text(found.Action)),
            ("id", Structs.Text(found.Id)),
            ("name", Structs.Text(found.Name)),
            ("text", Structs.Text(found.Text)),
            ("service", Structs.Text(found.Service)),
            ("node", Structs.Text(found.Node))
        );
        if (format.IsJson(run.Result))
        {
            run.Output.WriteLine(Json.FormatLine(message));
        }
        else if (!format.TryPrint(run, message))
        {
            run.Output.WriteLine($"{time} {kind} {found.Name} {found.Text}");
        }
    }
}
