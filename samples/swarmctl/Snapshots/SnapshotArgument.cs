// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Resolves snapshots given on the command line.</summary>
internal static class SnapshotArgument
{
    private const int MinPrefixLength = 4;
    private const int MaxNamed = 5;

    public static Option<string?> NameFlag() => Flag.Text("--name", "A name to recognize the snapshot by", "name");

    /// <summary>Lists all snapshots in the wire format, which the JSON output uses. The oldest comes first.</summary>
    public static async Task<SnapshotInfo[]> ListAsync(Invocation run)
    {
        var snapshots = new Snapshots.SnapshotsClient(run.Client.Invoker);
        var request = new ListSnapshotsRequest();
        List<SnapshotInfo> all = [];
        do
        {
            ListSnapshotsResponse page = await snapshots.ListSnapshotsAsync(request, cancellationToken: run.Cancellation);
            all.AddRange(page.Snapshots);
            request = new ListSnapshotsRequest { PageToken = page.NextPageToken };
        } while (request.PageToken.Length > 0);
        return [.. all.OrderBy(static snapshot => snapshot.CreatedAt)];
    }

    /// <summary>Finds a snapshot by its ID, its name or a prefix of its ID, in that order.</summary>
    /// <param name="isOwn">Among snapshots with the same name, selects those of the workspace or volume that the command is about.</param>
    public static async Task<SnapshotInfo> ResolveAsync(Invocation run, string reference, Predicate<SnapshotInfo>? isOwn = null)
    {
        SnapshotInfo[] all = await ListAsync(run);
        SnapshotInfo[] named = Array.FindAll(all, s => reference.Length > 0 && s.Name == reference);
        SnapshotInfo[][] candidates =
        [
            Array.FindAll(all, s => s.Id == reference),
            isOwn is null ? [] : Array.FindAll(named, isOwn),
            named,
            Array.FindAll(all, s => reference.Length >= MinPrefixLength && s.Id.StartsWith(reference, StringComparison.Ordinal)),
        ];
        return Array.Find(candidates, static matches => matches.Length > 0) switch
        {
            null => throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"snapshot '{reference}' not found. Run 'swarmctl snapshot ls --all'"
            ),
            [SnapshotInfo only] => only,
            SnapshotInfo[] several => throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{reference}' matches {several.Length} snapshots. Use an ID, such as {string.Join(", ", several.TakeLast(MaxNamed).Select(static s => s.Id))}"
            ),
        };
    }

    public static DataSnapshot ToHandle(this SnapshotInfo snapshot) => new(snapshot.Id);

    public static string DescribeSource(SnapshotInfo snapshot) =>
        snapshot.Volume.Length > 0 ? $"volume {snapshot.Volume}" : $"sandbox {snapshot.SandboxId}";

    /// <summary>Names a snapshot for a prompt, so that the user notices a wrong one.</summary>
    public static string Describe(SnapshotInfo snapshot) =>
        UntrustedText.Sanitize($"snapshot {snapshot.Id}, taken of {DescribeSource(snapshot)} at {Human.FormatTime(snapshot.CreatedAt)}");
}
