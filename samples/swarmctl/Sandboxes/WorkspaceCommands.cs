// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Ext;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl sandbox</c> commands that take or use a snapshot.</summary>
internal static class WorkspaceCommands
{
    public static Command Snapshot(Cli cli)
    {
        Argument<string> id = Id();
        Option<string?> name = SnapshotArgument.NameFlag();
        const string Description = "Take a snapshot of a sandbox's files and of the named volumes that only it writes to, and print its ID";
        return cli.CreateCommand("snapshot", Description, [id, name], async run =>
        {
            Sandbox sandbox = await SandboxCommands.GetAsync(run, run.Get(id));
            await run.Output.WriteLineAsync((await sandbox.SnapshotAsync(run.Get(name), run.Cancellation)).Id);
        });
    }

    public static Command Restore(Cli cli)
    {
        Argument<string> id = Id();
        Argument<string> reference = ObjectArguments.Id("snapshot");
        var confirmation = new Confirmation();
        Option<bool> withoutVolumes = SnapshotArgument.WithoutVolumesFlag();
        Option<bool> skipUndo = SnapshotArgument.SkipUndoFlag();
        Option<bool> anyImage = new("--allow-image-change") { Description = "Also go back to the snapshot's image, if that differs" };
        const string Description = "Restart a sandbox with a snapshot's files, including those of its own named volumes";
        return cli.CreateCommand(
            "restore",
            Description,
            [id, reference, withoutVolumes, anyImage, skipUndo, confirmation.Force],
            async run =>
            {
                Sandbox sandbox = await SandboxCommands.GetAsync(run, run.Get(id));
                SnapshotInfo snapshot = await ResolveAsync(run, run.Get(reference), sandbox.Id);
                string files = snapshot.Volumes.Count > 0 && !run.Get(withoutVolumes) ? "its files and its own volumes" : "its files";
                await confirmation.RequireAsync(
                    run,
                    $"This will stop the programs in sandbox '{sandbox.Id}', and replace {files} with {SnapshotArgument.Describe(snapshot)}."
                        + await SnapshotArgument.DescribeLostUndoAsync(run, new() { SandboxId = sandbox.Id }, snapshot.Id, sandbox.Program)
                );
                var options = new RestoreOptions { AllowImageChange = run.Get(anyImage), SkipUndo = run.Get(skipUndo) };
                RestoreResult result = await sandbox.RestoreAsync(snapshot.ToHandle(run.Get(withoutVolumes)), options, run.Cancellation);
                await run.Output.WriteLineAsync(sandbox.Id);
                await SnapshotArgument.ReportAsync(
                    run,
                    result,
                    result.Undo?.Volume is { } volume
                        ? $"swarmctl volume restore {volume}"
                        : GetRestoreCommand(sandbox, options.AllowImageChange)
                );
            }
        );
    }

    public static Command ChangeImage(Cli cli)
    {
        Argument<string> id = Id();
        Argument<string> image = new("image") { Description = "The new image" };
        var confirmation = new Confirmation();
        const string Description = "Restart a sandbox from another image. It keeps its named volumes, and a snapshot of its other files";
        return cli.CreateCommand("change-image", Description, [id, image, confirmation.Force], async run =>
        {
            Cli.Require(!string.IsNullOrWhiteSpace(run.Get(image)), "the image name is empty");
            Sandbox sandbox = await SandboxCommands.GetAsync(run, run.Get(id));
            await confirmation.RequireAsync(run, $"This will restart sandbox '{sandbox.Id}' with only the files in its named volumes.");
            DataSnapshot before = await sandbox.ChangeImageAsync(run.Get(image), run.Cancellation);
            await run.Output.WriteLineAsync(sandbox.Id);
            await run.Cli.Error.WriteLineAsync($"To go back, run: {GetRestoreCommand(sandbox, changesImage: true)} {before.Id}");
        });
    }

    public static Command Fork(Cli cli)
    {
        Argument<string> reference = ObjectArguments.Id("snapshot");
        Argument<string> id = new("new ID") { Description = "ID of the new sandbox" };
        Option<string[]> labels = Flag.Pairs("--label", "Labels of the new sandbox");
        Option<bool> withoutVolumes = SnapshotArgument.WithoutVolumesFlag();
        return cli.CreateCommand("fork", "Start a new sandbox from a snapshot", [reference, id, labels, withoutVolumes], async run =>
        {
            Cli.Require(run.Get(id).Length > 0, "the new sandbox needs an ID");
            SandboxBuilder fork = Sandbox.FromSnapshot(
                (await ResolveAsync(run, run.Get(reference), sandboxId: null)).ToHandle(run.Get(withoutVolumes))
            );
            foreach (string[] pair in (run.Get(labels) ?? []).Where(static l => l.Length > 0).Select(static l => l.Split('=', 2)))
            {
                fork = fork.Label(pair[0], pair.ElementAtOrDefault(1) ?? "");
            }

            await run.Output.WriteLineAsync((await run.Client.Sandboxes.GetOrCreateAsync(run.Get(id), fork, run.Cancellation)).Id);
        });
    }

    // An ID can have any printable characters.
    private static string GetRestoreCommand(Sandbox sandbox, bool changesImage) =>
        $"swarmctl sandbox restore {(changesImage ? "--allow-image-change " : "")}'{sandbox.Id.Replace("'", "'\\''", StringComparison.Ordinal)}'";

    private static Argument<string> Id() => new("sandbox ID") { Description = "Exact ID of a sandbox that can be suspended" };

    private static async Task<SnapshotInfo> ResolveAsync(Invocation run, string reference, string? sandboxId)
    {
        SnapshotInfo snapshot = await SnapshotArgument.ResolveAsync(run, reference, s => s.SandboxId == sandboxId);
        Cli.Require(snapshot.Volume.Length == 0, $"snapshot {snapshot.Id} is of a volume. Use 'swarmctl volume restore'");
        return snapshot;
    }
}
