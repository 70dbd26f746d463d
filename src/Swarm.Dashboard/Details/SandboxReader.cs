// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Details;

/// <summary>Reads runs, sandboxes and warm pools from the leader. Thread-safe.</summary>
internal sealed class SandboxReader(SandboxOperations sandboxes, NodeOperations nodes)
{
    private const int PageSize = 50;
    private const int MaxMatches = 10;

    private static readonly SandboxListOptions All = new() { IncludeRuns = true };

    /// <summary>Reads one page. The leader's list is unsorted, so this streams all of it and keeps only the page in memory.</summary>
    /// <param name="filter">Words that must all occur in a row, ignoring case.</param>
    /// <param name="page">The previous page's <see cref="SandboxPage.Next"/>, or empty for the first page.</param>
    /// <param name="cancel">Cancels the calls.</param>
    public async Task<SandboxPage> ReadAsync(string filter, string page, CancellationToken cancel)
    {
        PoolRow[] pools;
        try
        {
            pools = [.. (await sandboxes.ListPoolsAsync(cancel)).Select(CreatePoolRow)];
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            // SwarmKit managers have no sandboxes.
            return new SandboxPage([], null, 0, []);
        }

        string[] words = [.. filter.Split(' ', StringSplitOptions.RemoveEmptyEntries).Distinct(StringComparer.OrdinalIgnoreCase)];
        IReadOnlyList<Node> known = words.Length == 0 ? [] : await nodes.ListAsync(cancellationToken: cancel);
        Dictionary<string, string> nodeNames = known.ToDictionary(static node => node.Id, NodeRows.NameOf);
        var newest = new SortedList<string, SandboxRow>(StringComparer.Ordinal);
        bool hasMore = false;
        int total = 0;
        await foreach (Sandbox sandbox in sandboxes.ListAsync(All, cancel))
        {
            SandboxRow row = CreateRow(sandbox);
            if (!Array.TrueForAll(words, word => Matches(row, nodeNames.GetValueOrDefault(row.Node ?? "", ""), word)))
            {
                continue;
            }

            total++;
            string position = string.Create(CultureInfo.InvariantCulture, $"{row.CreatedAt?.UtcTicks ?? 0:D19}-{row.Task}");
            if (page.Length == 0 || string.CompareOrdinal(position, page) < 0)
            {
                newest[position] = row;
            }

            if (newest.Count > PageSize)
            {
                newest.RemoveAt(0);
                hasMore = true;
            }
        }

        return new SandboxPage([.. newest.Values.Reverse()], hasMore ? newest.Keys[0] : null, total, pools);
    }

    /// <summary>Reads one run or sandbox. This does not resume it, or count as activity.</summary>
    /// <exception cref="SwarmException">It does not exist, or the call failed.</exception>
    public async Task<SandboxRow> ReadOneAsync(string id, CancellationToken cancel) =>
        CreateRow(
            await sandboxes.FindAsync(id, cancel) ?? throw new SwarmException(SwarmErrorCode.NotFound, "this run or sandbox does not exist")
        );

    /// <summary>Counts the runs and sandboxes whose IDs contain some text, and returns a few of them, with an exact match first.</summary>
    public async Task<SandboxPage> FindAsync(string text, CancellationToken cancel)
    {
        List<SandboxRow> rows = [];
        int total = 0;
        await foreach (Sandbox sandbox in sandboxes.ListAsync(All, cancel))
        {
            if (!sandbox.Id.Contains(text, StringComparison.OrdinalIgnoreCase))
            {
                continue;
            }

            total++;
            if (sandbox.Id == text)
            {
                rows.Insert(0, CreateRow(sandbox));
            }
            else if (rows.Count < MaxMatches)
            {
                rows.Add(CreateRow(sandbox));
            }
        }

        return new SandboxPage(rows, null, total, []);
    }

    /// <summary>Maps the task IDs of active runs and sandboxes to the IDs that their applications chose.</summary>
    public async Task<IReadOnlyDictionary<string, string>> ReadNamesAsync(CancellationToken cancel)
    {
        var names = new Dictionary<string, string>(StringComparer.Ordinal);
        await foreach (Sandbox sandbox in sandboxes.ListAsync(All, cancel))
        {
            if (sandbox.Outcome is null && sandbox.State != SandboxState.Suspended)
            {
                names[sandbox.TaskId] = sandbox.Id;
            }
        }

        return names;
    }

    /// <summary>Finds the ID of the run or sandbox that a task belongs to, even if a later task has resumed it.</summary>
    /// <returns>The ID, or null if there is none or the leader cannot be asked.</returns>
    public static async Task<string?> FindOwnerAsync(SwarmClient client, ClusterTask task, CancellationToken cancel)
    {
        if (!TaskSettings.IsStandalone(task))
        {
            return null;
        }

        // A Sandbox exposes only its current task, so read the messages.
        string first = TaskSettings.GetResumedTaskId(task) ?? task.Id;
        var api = new Sandboxes.SandboxesClient(client.Invoker);
        var request = new ListSandboxesRequest { IncludeRuns = true };
        try
        {
            do
            {
                ListSandboxesResponse page = await ApiCalls.CallAsync(api.ListSandboxesAsync(request, cancellationToken: cancel));
                if (page.Sandboxes.FirstOrDefault(info => info.TaskId == first || info.OriginalTaskId == first) is { } owner)
                {
                    return owner.Id;
                }

                request.PageToken = page.NextPageToken;
            } while (request.PageToken.Length > 0);
        }
        catch (SwarmException e) when (e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.Unimplemented)
        {
            // The task's own explanation needs no leader, and is still useful.
        }

        return null;
    }

    // Keywords match as whole words, so that "run" does not find every running sandbox, nor "node-1" those on node-10.
    private static bool Matches(SandboxRow row, string node, string word)
    {
        string[] keywords =
        [
            row.Task,
            row.Kind,
            row.CanSuspend ? "workspace" : "",
            row.Node ?? "",
            node,
            row.Protection ?? "",
            .. row.State.Split(' '),
        ];
        string[] texts = [row.Id, row.Image, row.Pool ?? "", .. row.Labels];
        return Array.Exists(keywords, keyword => keyword.Equals(word, StringComparison.OrdinalIgnoreCase))
            || Array.Exists(texts, text => text.Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    private static PoolRow CreatePoolRow(SandboxPool pool) =>
        new(pool.Name, pool.Image, (uint)pool.Size, (uint)pool.Ready, RowText.Message(pool.Message));

    private static SandboxRow CreateRow(Sandbox sandbox)
    {
        string[] labels = [.. sandbox.Labels.Select(static label => $"{label.Key}={label.Value}").Order(StringComparer.Ordinal)];
        return new SandboxRow(
            sandbox.Id,
            sandbox.TaskId,
            sandbox.IsRun ? "run" : "sandbox",
            DescribeState(sandbox),
            sandbox.Program,
            labels
        )
        {
            Reason = RowText.Message(sandbox.Message),
            Node = RowText.OrNull(sandbox.NodeId),
            Pool = sandbox.Pool,
            CanSuspend = sandbox.CanSuspend,
            Protection = sandbox.CanSuspend ? RowText.Of(sandbox.Protection.Level) : null,
            ProtectionReason = sandbox.CanSuspend ? RowText.Message(sandbox.Protection.Message) : null,
            SavedAt = sandbox.Protection.Snapshot?.CreatedAt,
            SavedOn = sandbox.Protection.Snapshot?.NodeIds ?? [],
            CreatedAt = sandbox.CreatedAt,
            ExpiresAt = sandbox.ExpiresAt,
            IdleTimeoutSeconds = (long)(sandbox.IdleTimeout?.TotalSeconds ?? 0),
        };
    }

    private static string DescribeState(Sandbox sandbox) =>
        sandbox.Outcome switch
        {
            RunOutcome.Exited when sandbox.ExitCode == 0 => "exited",
            RunOutcome.Exited => "failed",
            RunOutcome.TimedOut => "timed out",
            RunOutcome.OutOfMemory => "out of memory",
            RunOutcome.FailedToStart => "failed to start",
            RunOutcome.Canceled => "canceled",
            _ => RowText.Of(sandbox.State),
        };
}
