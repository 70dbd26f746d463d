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

    public static Option<bool> SkipUndoFlag() =>
        new("--skip-undo") { Description = "Discard the current files instead of keeping them for a week" };

    public static Option<bool> WithoutVolumesFlag() => new("--without-volumes") { Description = "Leave out the sandbox's named volumes" };

    /// <summary>Lists snapshots in the wire format, which the JSON output uses. The oldest comes first.</summary>
    public static async Task<SnapshotInfo[]> ListAsync(Invocation run, ListSnapshotsRequest request)
    {
        var snapshots = new Snapshots.SnapshotsClient(run.Client.Invoker);
        List<SnapshotInfo> all = [];
        do
        {
            ListSnapshotsResponse page = await snapshots.ListSnapshotsAsync(request, cancellationToken: run.Cancellation);
            all.AddRange(page.Snapshots);
            request = request.WithPageToken(page.NextPageToken);
        } while (request.PageToken.Length > 0);
        return [.. all.OrderBy(static snapshot => snapshot.CreatedAt)];
    }

    /// <summary>Finds a snapshot by its ID, its name or a prefix of its ID, in that order.</summary>
    /// <param name="isOwn">Among snapshots with the same name, selects those of the workspace or volume that the command is about.</param>
    public static async Task<SnapshotInfo> ResolveAsync(Invocation run, string reference, Predicate<SnapshotInfo>? isOwn = null)
    {
        if (reference.Length > 0 && await ListAsync(run, new() { Id = reference }) is [SnapshotInfo exact])
        {
            return exact;
        }

        SnapshotInfo[] all = await ListAsync(run, new());
        SnapshotInfo[] named = Array.FindAll(all, s => reference.Length > 0 && s.Name == reference);
        SnapshotInfo[][] candidates =
        [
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

    public static DataSnapshot ToHandle(this SnapshotInfo snapshot, bool withoutVolumes = false) =>
        withoutVolumes ? new DataSnapshot(snapshot.Id).WithoutVolumes() : new(snapshot.Id);

    /// <summary>Warns that a restore deletes the undo snapshot of the one before. Returns an empty string if it doesn't.</summary>
    /// <param name="source">Selects the workspace or the volume.</param>
    /// <param name="restoredId">The snapshot to restore, if any.</param>
    /// <param name="image">The workspace's image. What a change of image has kept survives a restore.</param>
    public static async Task<string> DescribeLostUndoAsync(
        Invocation run,
        ListSnapshotsRequest source,
        string? restoredId,
        string image = ""
    )
    {
        SnapshotInfo? undo = Array.FindLast(await ListAsync(run, source), snapshot => snapshot.IsUndo && snapshot.Image == image);
        return undo is null || undo.Id == restoredId
            ? ""
            : $" It also deletes the files from before the previous restore, which only {undo.Id} has. If you want those, restore that instead.";
    }

    /// <summary>Says how to undo a restore. That goes to standard error, so that scripts still read only the name.</summary>
    /// <param name="command">The command that restores a snapshot, without the snapshot.</param>
    public static async Task ReportAsync(Invocation run, RestoreResult result, string command)
    {
        if (result.KeptVolumes.Count > 0)
        {
            await run.Cli.Error.WriteLineAsync(
                $"These volumes were left as they are: {string.Join(", ", result.KeptVolumes)}. The snapshot doesn't have them, or "
                    + "something other than this sandbox has written to them since."
            );
        }

        if (result.Undo is { } undo)
        {
            await run.Cli.Error.WriteLineAsync($"To undo this within a week, and before another restore, run: {command} {undo.Id}");
        }
    }

    public static string DescribeSource(SnapshotInfo snapshot) =>
        snapshot.Volume.Length > 0 ? $"volume {snapshot.Volume}" : $"sandbox {snapshot.SandboxId}";

    /// <summary>Names a snapshot for a prompt, so that the user notices a wrong one.</summary>
    public static string Describe(SnapshotInfo snapshot) =>
        UntrustedText.Sanitize($"snapshot {snapshot.Id}, taken of {DescribeSource(snapshot)} at {Human.FormatTime(snapshot.CreatedAt)}");
}
