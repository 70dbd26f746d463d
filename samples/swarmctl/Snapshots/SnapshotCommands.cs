// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Ext;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl snapshot</c> commands.</summary>
internal static class SnapshotCommands
{
    private static readonly Dictionary<string, Func<SnapshotInfo, string, bool>> _filters = new(StringComparer.Ordinal)
    {
        ["id"] = static (s, value) => s.Id.StartsWith(value, StringComparison.Ordinal),
        ["name"] = static (s, value) => s.Name.StartsWith(value, StringComparison.Ordinal),
        ["sandbox"] = static (s, value) => s.SandboxId == value,
        ["volume"] = static (s, value) => s.Volume == value || s.Volumes.Contains(value),
    };

    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "snapshot",
            "Manage the snapshots of sandboxes and volumes",
            Export(cli),
            Import(cli),
            Inspect(cli),
            List(cli),
            Remove(cli)
        );

    private static Command Export(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("snapshot");
        Argument<string> file = ArchiveFile.Destination();
        Option<bool> force = ArchiveFile.Overwrite();
        Option<bool> withoutVolumes = SnapshotArgument.WithoutVolumesFlag();
        return cli.CreateCommand("export", "Write a snapshot to an unencrypted file", [id, file, withoutVolumes, force], async run =>
        {
            SnapshotInfo snapshot = await SnapshotArgument.ResolveAsync(run, run.Get(id));
            await ArchiveFile.WriteAsync(run, run.Get(file), run.Get(force), to =>
                run.Client.Snapshots.ExportAsync(snapshot.ToHandle(run.Get(withoutVolumes)), to, run.Cancellation)
            );
        });
    }

    private static Command Import(Cli cli)
    {
        Argument<string> file = ArchiveFile.Source();
        return cli.CreateCommand("import", "Store an exported snapshot, and print its new ID", [file], async run =>
        {
            await using Stream source = ArchiveFile.Open(run, run.Get(file));
            await run.Output.WriteLineAsync((await run.Client.Snapshots.ImportAsync(source, run.Cancellation)).Id);
        });
    }

    private static Command Inspect(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("snapshot");
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect snapshots", [ids, .. format.Symbols], run =>
            format.PrintEachAsync(run, ids, id => SnapshotArgument.ResolveAsync(run, id), snapshot => PrintAsync(run, snapshot))
        );
    }

    private static async Task PrintAsync(Invocation run, SnapshotInfo snapshot)
    {
        var fields = new FieldList();
        fields.Add("ID", snapshot.Id);
        fields.AddIfSet("Name", snapshot.Name);
        fields.AddIfSet("Sandbox", snapshot.SandboxId);
        fields.AddIfSet("Volume", snapshot.Volume);
        fields.AddIfSet("Image", snapshot.Image);
        fields.AddIfSet("Volumes", string.Join(", ", snapshot.Volumes));
        fields.AddIfSet("Omitted volumes", string.Join(", ", snapshot.OmittedVolumes));
        fields.Add("Created", Human.FormatTime(snapshot.CreatedAt));
        fields.Add("Automatic", snapshot.IsAutomatic ? "yes" : "no");
        fields.Add("Size", Human.Bytes(snapshot.Size));
        fields.Add("Added size", Human.Bytes(snapshot.AddedSize));
        fields.Add("Nodes", ListNodes(snapshot, await SandboxCommands.ReadNamesAsync(run)));
        fields.WriteTo(run.Output);
    }

    private static string GetName(SnapshotInfo snapshot) =>
        snapshot switch
        {
            { IsUndo: true } => "(undo)",
            { IsAutomatic: true } => "(automatic)",
            _ => snapshot.Name,
        };

    private static string ListNodes(SnapshotInfo snapshot, Names names) =>
        snapshot.NodeIds.Count == 0 ? "none" : string.Join(", ", snapshot.NodeIds.Select(names.Node).Order(StringComparer.Ordinal));

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        var filter = new FilterFlag("sandbox=ID, volume=NAME, name=NAME or id=ID", _filters.Keys);
        Option<bool> all = new("--all", "-a") { Description = "Include the automatic snapshots that protect suspended sandboxes" };
        return cli.CreateCommand("ls", "List snapshots, oldest first", [all, filter.Option, .. flags.Symbols], async run =>
        {
            SnapshotInfo[] found = Array.FindAll(await SnapshotArgument.ListAsync(run, new()), s =>
                (run.Get(all) || !s.IsAutomatic || s.IsUndo) && filter.Matches(run, (key, value) => _filters[key](s, value))
            );
            Names names = await SandboxCommands.ReadNamesAsync(run);
            run.PrintList(
                flags,
                found,
                static s => s.Id,
                () =>
                    TextTable.Of<SnapshotInfo>(
                        found,
                        ("ID", static s => s.Id),
                        ("Name", GetName),
                        ("Source", SnapshotArgument.DescribeSource),
                        ("Created", s => Human.Ago(s.CreatedAt, run.Now)),
                        ("Size", static s => Human.Bytes(s.Size)),
                        ("Nodes", s => ListNodes(s, names))
                    )
            );
        });
    }

    private static Command Remove(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("snapshot");
        return cli.CreateCommand("remove", "Remove snapshots. Their forks keep their files", [ids], run => run.ForEachAsync(ids, async id =>
            {
                await run.Client.Snapshots.RemoveAsync((await SnapshotArgument.ResolveAsync(run, id)).Id, run.Cancellation);
                await run.Output.WriteLineAsync(id);
            }));
    }
}
