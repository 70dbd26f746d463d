// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl volume</c> commands.</summary>
internal static class VolumeCommands
{
    private const string SharedNames = "If another cluster on the same storage has a volume of the same name, it loses its data too.";

    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI environment.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "volume",
            "Manage volumes",
            Create(cli),
            LocalVolumeCommands.Export(cli),
            LocalVolumeCommands.Import(cli),
            Inspect(cli),
            List(cli),
            LocalVolumeCommands.Move(cli),
            Prune(cli),
            Remove(cli),
            LocalVolumeCommands.Restore(cli),
            LocalVolumeCommands.Snapshot(cli),
            Update(cli)
        );

    private static Command Create(Cli cli)
    {
        var flags = new VolumeCreateFlags();
        return cli.CreateCommand("create", "Create a volume that tasks on several nodes can use", flags.All, async run =>
        {
            Volume volume = await run.Client.Volumes.CreateAsync(await flags.ToSpecAsync(run), run.Cancellation);
            run.Output.WriteLine(volume.Id);
        });
    }

    private static Command Inspect(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("volume");
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect cluster volumes or local volumes", [ids, .. format.Symbols], run =>
        {
            LocalVolume[] copies = [];
            return format.PrintEachAsync(run, ids, FindAsync, PrintAsync);

            async Task<Volume> FindAsync(string id)
            {
                IReadOnlyList<Volume> volumes = await run.Client.Volumes.ListAsync(cancellationToken: run.Cancellation);
                copies = IsClusterVolume(volumes, id)
                    ? []
                    : [.. (await run.Client.Volumes.ListLocalAsync(run.Cancellation)).Where(v => v.Name == id)];
                return copies.Length > 0 ? ToVolume(copies) : await ResolveAsync(run, id);
            }

            async Task PrintAsync(Volume volume)
            {
                Names names = await run.ReadNamesAsync();
                (IsLocal(volume) ? LocalVolumeFields.Of(copies, names, run.Now) : VolumeFields.Of(volume, names)).WriteTo(run.Output);
            }
        });
    }

    private static Command List(Cli cli)
    {
        var flags = new ListFlags();
        FilterFlag filter = FilterFlag.ForObjects("driver=nfs, group=fast, ", "driver", "group");
        Option<bool> cluster = new("--cluster") { Description = "Only list cluster volumes, as --quiet does" };
        const string Description = "List cluster volumes and the local volumes on all nodes";
        return cli.CreateCommand("ls", Description, [filter.Option, cluster, .. flags.Symbols], async run =>
        {
            // --quiet prints only IDs, which local volumes don't have.
            bool listsLocal = !run.Get(cluster) && !run.Get(flags.Quiet);
            ILookup<string, LocalVolume> local = (listsLocal ? await run.Client.Volumes.ListLocalAsync(run.Cancellation) : []).ToLookup(
                static v => v.Name
            );
            Volume[] all = [.. await run.Client.Volumes.ListAsync(cancellationToken: run.Cancellation), .. local.Select(ToVolume)];
            Volume[] volumes = Names.Sort(
                all.Where(v => filter.Matches(run, v, (key, value) => value == (key == "group" ? v.Spec?.Group : v.Spec?.Driver?.Name))),
                ObjectNaming.GetName
            );
            Names names = await Names.ReadAsync(run.Client, resolve: local.Count > 0, run.Cancellation);
            LocalVolume[] CopiesOf(Volume volume) => IsLocal(volume) ? [.. local[volume.Spec.Annotations.Name]] : [];
            run.PrintList(
                flags,
                volumes,
                static v => v.Id,
                () =>
                    TextTable
                        .Of(
                            volumes,
                            ("ID", static v => IsLocal(v) ? "-" : v.Id),
                            ("Name", ObjectNaming.GetName),
                            ("Group", static v => v.Spec?.Group ?? ""),
                            ("Driver", static v => v.Spec?.Driver?.Name ?? ""),
                            ("Availability", static v => IsLocal(v) ? "-" : Wire.Name(v.Spec?.Availability ?? default)),
                            ("Status", static v => IsLocal(v) ? "-" : VolumeFields.StatusOf(v)),
                            ("Nodes", v =>
                                IsLocal(v)
                                    ? ListNodes(local[v.Spec.Annotations.Name])
                                    : v.PublishStatus.Count.ToString(CultureInfo.InvariantCulture)
                            )
                        )
                        .AddColumn(
                            "Used By",
                            volumes.Select(v => LocalVolumeFields.DescribeUsers(CopiesOf(v), max: 3)),
                            isShown: local.Count > 0
                        )
                        .AddColumn(
                            "Snapshot",
                            volumes.Select(v => LocalVolumeFields.DescribeSnapshot(CopiesOf(v), names, run.Now)),
                            isShown: local.Count > 0
                        )
            );
        });
    }

    private static Volume ToVolume(IEnumerable<LocalVolume> copies) =>
        new()
        {
            Spec = new VolumeSpec
            {
                Annotations = new Annotations { Name = copies.First().Name },
                Driver = new Driver { Name = "local" },
            },
            PublishStatus =
            {
                copies.Select(static c => new VolumePublishStatus { NodeId = c.NodeId, State = VolumePublishStatus.Types.State.Published }),
            },
        };

    private static bool IsLocal(Volume volume) => volume.Id.Length == 0;

    private static string ListNodes(IEnumerable<LocalVolume> copies) => string.Join(", ", copies.Select(DescribeCopy));

    private static string DescribeCopy(LocalVolume copy)
    {
        string node = LocalVolumeFields.DescribeNode(copy);
        if (copy.Slots.Except(copy.FormerSlots).ToArray() is { Length: > 0 } slots)
        {
            return $"{node} ({string.Join(' ', slots)})";
        }

        return copy.Slots.Count == 0 ? node : $"{node} (formerly {string.Join(' ', copy.Slots)})";
    }

    private static async Task<Volume> ResolveAsync(Invocation run, string reference)
    {
        try
        {
            return await run.Client.Volumes.ResolveAsync(reference, run.Cancellation);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            LocalVolume[] copies = [.. (await run.Client.Volumes.ListLocalAsync(run.Cancellation)).Where(v => v.Name == reference)];
            Cli.Require(
                copies.Length == 0,
                $"{reference} is a local volume on {ListNodes(copies)}, and this command is only for cluster volumes. 'swarmctl df' shows its size"
            );
            throw;
        }
    }

    private static Command Prune(Cli cli)
    {
        var flags = new PruneFlags();
        Option<bool> named = new("--all", "-a") { Description = "Also remove named volumes (all cluster volumes are named)" };
        const string Description = "Remove all unused cluster volumes and their data";
        return cli.CreateCommand("prune", Description, [named, .. flags.Symbols], async run =>
        {
            // Like Docker, keep named volumes unless --all is set, because they may hold important data.
            if (!run.Get(named))
            {
                await run.Cli.Error.WriteLineAsync(
                    "Nothing was removed because all cluster volumes are named. To remove unused volumes, add --all."
                );
                return;
            }

            const string Warning = $"This will remove all cluster volumes not used by any service, including their data. {SharedNames}";
            if (!await flags.ConfirmAsync(run, Warning))
            {
                return;
            }

            IReadOnlyList<Volume> volumes = await run.Client.Volumes.ListAsync(cancellationToken: run.Cancellation);
            IReadOnlyList<Service> services = await run.Client.Services.ListAsync(cancellationToken: run.Cancellation);
            await PruneFlags.RemoveAsync(run, volumes.Where(v => !v.PendingDelete && !IsUsed(v, services) && flags.Matches(run, v)), id =>
                run.Client.Volumes.RemoveAsync(id, cancellationToken: run.Cancellation)
            );
        });
    }

    // Managers track only the volumes of running tasks, but a service scaled to zero still needs its volumes, as does a rollback.
    private static bool IsUsed(Volume volume, IEnumerable<Service> services) =>
        volume.PublishStatus.Count > 0
        || services.Any(s => volume.IsRequestedBy(s.Spec?.Task) || volume.IsRequestedBy(s.PreviousSpec?.Task));

    private static Command Remove(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("volume");
        Option<bool> force = new("--force", "-f")
        {
            Description = "Remove the volume from the cluster even if it is in use. The storage plugin keeps the data",
        };
        Option<string?> node = LocalVolumeCommands.NodeFlag("Remove the local volume on this node, if several have one with this name");
        return cli.CreateCommand("remove", "Remove cluster volumes or unused local volumes, and their data", [ids, force, node], run =>
            run.ForEachAsync(ids, async id =>
            {
                if (await NodeReference.FindIdAsync(run, node) is { } nodeId)
                {
                    bool existed = id.Length > 0 && await run.Client.Volumes.RemoveLocalAsync(id, nodeId, run.Cancellation);
                    Cli.Require(existed, $"node {run.Get(node)} has no volume named '{id}'. Run 'swarmctl volume ls'");
                }
                else if (!await TryRemoveLocalAsync(run, id))
                {
                    Volume volume = await ResolveAsync(run, id);

                    // Scripts aren't asked, because here --force doesn't mean "yes": it keeps the data.
                    if (!run.Get(force) && run.Cli.OpenStreams().HasTerminal)
                    {
                        string warning = $"This will delete the volume {ObjectNaming.GetName(volume)} and its data. {SharedNames}";
                        Cli.Require(await Confirmation.PromptAsync(run, warning), $"{id} was not removed");
                    }

                    await run.Client.Volumes.RemoveAsync(volume.Id, run.Get(force), run.Cancellation);
                }

                run.Output.WriteLine(id);
            })
        );
    }

    // A cluster volume with this exact name or ID comes before a local one, but one whose ID only starts with it does not.
    private static bool IsClusterVolume(IEnumerable<Volume> volumes, string name) =>
        volumes.Any(v => v.Id == name || name.Equals(ObjectNaming.GetName(v), StringComparison.OrdinalIgnoreCase));

    private static async Task<bool> TryRemoveLocalAsync(Invocation run, string name)
    {
        IReadOnlyList<Volume> volumes = await run.Client.Volumes.ListAsync(cancellationToken: run.Cancellation);
        if (name.Length == 0 || IsClusterVolume(volumes, name))
        {
            return false;
        }

        try
        {
            return await run.Client.Volumes.RemoveLocalAsync(name, run.Cancellation);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            // SwarmKit managers have no sandboxes.
            return false;
        }
    }

    private static Command Update(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("volume");
        Option<string?> availability = VolumeCreateFlags.CreateAvailability();
        return cli.CreateCommand("update", "Update a volume's availability", [id, availability], async run =>
        {
            Cli.Require(run.Get(availability) is not null, "nothing to change: add --availability active, pause or drain");
            Volume volume = await ResolveAsync(run, run.Get(id));
            await run.Client.Volumes.UpdateAsync(
                volume.Id,
                spec => spec.Availability = run.Result.GetWord<Api.VolumeSpec.Types.VolumeAvailability>(availability)!.Value,
                run.Cancellation
            );
            run.Output.WriteLine(run.Get(id));
        });
    }
}
