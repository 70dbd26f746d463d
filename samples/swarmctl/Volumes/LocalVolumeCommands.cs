// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl volume</c> commands that copy the files of a local volume.</summary>
internal static class LocalVolumeCommands
{
    private const string WhichNode = "The volume's node, if several have a volume with this name";
    private const string WhichOrNewNode = WhichNode + ", or the node to create it on";

    public static Option<string?> NodeFlag(string description = WhichNode) => Flag.Text("--node", description, "node");

    public static Command Move(Cli cli)
    {
        Argument<string> name = Name();
        Option<string?> node = NodeFlag();
        Option<string?> to = Flag.Text("--to", "The node to move it to (default: one that can run its tasks)", "node");
        const string Description = "Move a local volume, its tasks and their other volumes to another node. The tasks stop meanwhile";
        return cli.CreateCommand("move", Description, [name, to, node], async run =>
        {
            string? target = await NodeReference.FindIdAsync(run, to);
            await CopyAsync(run, node, async options =>
                target = await run.Client.Volumes.MoveAsync(run.Get(name), target, options, run.Cancellation)
            );
            await run.Output.WriteLineAsync($"{run.Get(name)} is now on {(await run.ReadNamesAsync()).Node(target!)}.");
        });
    }

    public static Command Snapshot(Cli cli)
    {
        Argument<string> name = Name();
        Option<string?> node = NodeFlag();
        Option<string?> title = SnapshotArgument.NameFlag();
        const string Description = "Take a snapshot of a local volume, and print its ID. Its tasks stop meanwhile";
        return cli.CreateCommand("snapshot", Description, [name, title, node], async run =>
        {
            string id = "";
            await CopyAsync(run, node, async options =>
                id = (await run.Client.Volumes.SnapshotAsync(run.Get(name), run.Get(title), options, run.Cancellation)).Id
            );
            await run.Output.WriteLineAsync(id);
        });
    }

    public static Command Restore(Cli cli)
    {
        Argument<string> name = Name();
        Argument<string> id = ObjectArguments.Id("snapshot");
        Option<string?> node = NodeFlag(WhichOrNewNode);
        var confirmation = new Confirmation();
        const string Description = "Replace all files in a local volume with a snapshot's, or create the volume. Its tasks stop meanwhile";
        Option<bool> skipUndo = SnapshotArgument.SkipUndoFlag();
        return cli.CreateCommand("restore", Description, [name, id, node, skipUndo, confirmation.Force], async run =>
        {
            string volume = run.Get(name);
            SnapshotInfo snapshot = await SnapshotArgument.ResolveAsync(run, run.Get(id), s => s.Volume == volume);
            Cli.Require(snapshot.Volume.Length > 0, $"snapshot {snapshot.Id} is of a sandbox. Use 'swarmctl sandbox restore'");
            await ConfirmAsync(run, confirmation, volume, SnapshotArgument.Describe(snapshot), snapshot.Id);
            await ReplaceAsync(run, volume, node, skipUndo, options =>
                run.Client.Volumes.RestoreAsync(volume, snapshot.ToHandle(), options, run.Cancellation)
            );
        });
    }

    public static Command Export(Cli cli)
    {
        Argument<string> name = Name();
        Argument<string> file = ArchiveFile.Destination();
        Option<string?> node = NodeFlag();
        Option<bool> force = ArchiveFile.Overwrite();
        const string Description = "Write a local volume as a tar archive. Its tasks stop while its node reads it";
        return cli.CreateCommand("export", Description, [name, file, node, force], run =>
            ArchiveFile.WriteAsync(run, run.Get(file), run.Get(force), to =>
                CopyAsync(run, node, options => run.Client.Volumes.ExportAsync(run.Get(name), to, options, run.Cancellation))
            )
        );
    }

    public static Command Import(Cli cli)
    {
        Argument<string> name = Name();
        Argument<string> file = ArchiveFile.Source();
        Option<string?> node = NodeFlag(WhichOrNewNode);
        Option<string?> folder = Flag.Text("--folder", "Import only the content of this folder in the archive, or . for all of it", "path");
        var allowEmpty = new Option<bool>("--allow-empty") { Description = "Accept an archive without files, which empties the volume" };
        var confirmation = new Confirmation();
        const string Description =
            "Replace all files in a local volume with those of a .tar, .tar.gz or .tar.zst, or create the volume. Its tasks stop meanwhile";
        Option<bool> skipUndo = SnapshotArgument.SkipUndoFlag();
        return cli.CreateCommand("import", Description, [name, file, node, folder, allowEmpty, skipUndo, confirmation.Force], async run =>
        {
            string volume = run.Get(name);
            Cli.Require(
                run.Get(file) != ArchiveFile.Standard || run.Get(confirmation.Force),
                $"this replaces all files in volume {volume}, and standard input can't also answer a prompt. Add --force"
            );
            await using Stream source = ArchiveFile.Open(run, run.Get(file));
            await ConfirmAsync(
                run,
                confirmation,
                volume,
                $"the files in {(run.Get(file) == ArchiveFile.Standard ? "the input" : run.Get(file))}"
            );
            await ReplaceAsync(run, volume, node, skipUndo, options =>
            {
                options.ArchiveFolder = run.Get(folder);
                options.AllowEmpty = run.Get(allowEmpty);
                return run.Client.Volumes.ImportAsync(volume, source, options, run.Cancellation);
            });
        });
    }

    private static Argument<string> Name()
    {
        var name = new Argument<string>("local-volume name") { Description = "Exact name of the local volume" };
        name.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: "" }])
            {
                result.AddError("the volume name is empty");
            }
        });
        return name;
    }

    // A mistyped name creates a volume that nothing uses, so that is pointed out even with --force.
    private static async Task ConfirmAsync(Invocation run, Confirmation confirmation, string volume, string content, string? id = null)
    {
        string[] names = [.. (await run.Client.Volumes.ListLocalAsync(run.Cancellation)).Select(static found => found.Name).Distinct()];
        if (names.Contains(volume))
        {
            string undo = await SnapshotArgument.DescribeLostUndoAsync(run, new() { Volume = volume }, id);
            await confirmation.RequireAsync(run, $"This will replace all files in volume {volume} with {content}.{undo}");
            return;
        }

        // A stack puts its name before those in the Compose file.
        string[] prefixed = Array.FindAll(names, name => name.EndsWith($"_{volume}", StringComparison.Ordinal));
        string? similar =
            prefixed.Length > 0
                ? string.Join(" or ", prefixed)
                : SpecParser.FindSimilar(volume, names, maxDistance: Math.Min(2, volume.Length / 3));
        string notice = $"No node reports a volume named {volume}, so this will create one with {content}.";
        notice += similar is null ? "" : $" If you meant {similar}, use that name instead.";
        if (run.Get(confirmation.Force))
        {
            await run.Cli.Error.WriteLineAsync(notice);
        }

        await confirmation.RequireAsync(run, notice);
    }

    private static async Task ReplaceAsync(
        Invocation run,
        string volume,
        Option<string?> node,
        Option<bool> skipUndo,
        Func<LocalVolumeOptions, Task<RestoreResult>> replace
    )
    {
        RestoreResult result = new();
        await CopyAsync(run, node, async options =>
        {
            options.SkipUndo = run.Get(skipUndo);
            result = await replace(options);
        });
        await run.Output.WriteLineAsync(volume);
        await SnapshotArgument.ReportAsync(
            run,
            result,
            $"swarmctl volume restore {(run.Get(node) is { } name ? $"--node {name} " : "")}{volume}"
        );
    }

    private static async Task CopyAsync(Invocation run, Option<string?> node, Func<LocalVolumeOptions, Task> copy)
    {
        using var bar = new DataProgressBar(run.Cli);
        await copy(new LocalVolumeOptions { Node = await NodeReference.FindIdAsync(run, node), Progress = bar });
    }
}
