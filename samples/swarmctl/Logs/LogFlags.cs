// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;
using Option = System.CommandLine.Option;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags for the <c>logs</c> commands, matching <c>docker service logs</c>.</summary>
internal sealed class LogFlags
{
    private readonly Option<bool> _follow = new("--follow", "-f") { Description = "Follow log output" };

    private readonly Option<long?> _tail = Flag.Value(
            "--tail",
            "Number of lines to show from the end of each task's log (default: all)",
            "lines",
            static t => t == "all" ? -1 : Parse.Number(t, 0, long.MaxValue - 1)
        )
        .WithAlias("-n");

    private readonly Option<LogStart?> _since = Flag.Parsed(
        "--since",
        "Show logs since a timestamp (such as 2026-01-31T12:00:00Z) or relative time (such as 10m)",
        "time",
        LogStart.Parse
    );

    private readonly Option<bool> _timestamps = new("--timestamps", "-t") { Description = "Show timestamps" };

    private readonly Option<bool> _details = new("--details")
    {
        Description = "Show the labels and variables that the log driver adds to each line (--log-opt labels=… or env=…)",
    };

    private readonly Option<bool> _raw = new("--raw") { Description = "Show only the message text" };

    private readonly Option<bool> _noTaskIds = new("--no-task-ids") { Description = "Do not include task IDs in the output" };

    // Accepted for Docker compatibility. IDs are never truncated.
    private readonly Option<bool> _noTrunc = new("--no-trunc") { Hidden = true };

    /// <summary>Gets the flags to add to a command.</summary>
    public IEnumerable<Option> All => [_follow, _tail, _since, _timestamps, _details, _raw, _noTaskIds, _noTrunc];

    /// <summary>Converts the flags to log subscription options.</summary>
    /// <param name="run">The command invocation.</param>
    public LogSubscriptionOptions GetOptions(Invocation run)
    {
        LogSubscriptionOptions options = new LogSubscriptionOptions { Follow = run.Get(_follow) }.WithLastLines(run.Get(_tail) ?? -1);
        if (run.Get(_since) is { } since)
        {
            options.Since = Timestamp.FromDateTimeOffset(since.Get(run.Now));
        }

        return options;
    }

    /// <summary>Gets whether lines are printed without any prefix.</summary>
    public bool IsBare(Invocation run) => run.Get(_raw) && !run.Get(_timestamps) && !run.Get(_details);

    /// <summary>Creates a function that formats one task's log lines with the requested prefixes.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="taskId">The task ID.</param>
    /// <param name="slot">The slot name, for example web.1.</param>
    /// <param name="node">The name of the node.</param>
    public Func<LogMessage, string> CreateFormatter(Invocation run, string taskId, string slot, string node)
    {
        bool hasTimestamps = run.Get(_timestamps);
        bool hasDetails = run.Get(_details);
        string task = run.Get(_noTaskIds) ? "" : "." + taskId;
        string source = run.Get(_raw) ? "" : $"{slot}{task}@{node}    | ";
        return message =>
        {
            string time = hasTimestamps ? Human.FormatTime(message.Timestamp) + " " : "";
            string details =
                hasDetails && message.Attrs.Count > 0 ? string.Join(',', message.Attrs.Select(static a => $"{a.Key}={a.Value}")) + " " : "";
            return string.Concat(time, source, details, message.Data.ToStringUtf8().AsSpan().TrimEnd("\r\n"));
        };
    }
}
