// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Details;

/// <summary>Reads runs, sandboxes and warm pools from the leader. Thread-safe.</summary>
internal sealed class SandboxReader(SandboxOperations sandboxes)
{
    private const int PageSize = 50;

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
        var newest = new SortedList<string, SandboxRow>(StringComparer.Ordinal);
        bool hasMore = false;
        int total = 0;
        await foreach (Sandbox sandbox in sandboxes.ListAsync(new() { IncludeRuns = true }, cancel))
        {
            SandboxRow row = CreateRow(sandbox);
            if (!Array.TrueForAll(words, word => Matches(row, word)))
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

    // Kinds and states match as whole words, so that "run" does not find every running sandbox.
    private static bool Matches(SandboxRow row, string word)
    {
        string[] keywords = [row.Task, row.Kind, .. row.State.Split(' ')];
        string[] texts = [row.Id, row.Image, row.Pool ?? "", .. row.Labels];
        return Array.Exists(keywords, keyword => keyword.Equals(word, StringComparison.OrdinalIgnoreCase))
            || Array.Exists(texts, text => text.Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    private static PoolRow CreatePoolRow(SandboxPool pool) =>
        new(pool.Name, pool.Image, (uint)pool.Size, (uint)pool.Ready, RowText.OrNull(pool.Message));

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
            Reason = RowText.OrNull(sandbox.Message),
            Node = RowText.OrNull(sandbox.NodeId),
            Pool = sandbox.Pool,
            CanSuspend = sandbox.CanSuspend,
            Protection = sandbox.CanSuspend ? RowText.Of(sandbox.Protection.Level) : null,
            ProtectionReason = sandbox.CanSuspend ? RowText.OrNull(sandbox.Protection.Message) : null,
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
