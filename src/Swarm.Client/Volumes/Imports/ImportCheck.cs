// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Client.Internal.ApiCalls;

namespace Swarm.Client;

/// <summary>Refuses to import a valid archive that would leave the volume's tasks without their files, unless the caller chose that.</summary>
internal sealed class ImportCheck(ApiCalls calls, string volume, TarImport archive, LocalVolumeOptions options)
{
    // Where Docker and Podman keep a volume's files.
    private const string EngineFolder = "_data";

    private readonly VolumeOperations _volumes = new(calls);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        string[] common = archive.CommonFolder;
        if (!archive.HasEntries && TarImport.Split(options.ArchiveFolder ?? "").Length > 0)
        {
            string hint = common.Length > 0 ? $". Its files are in '{Show(common)}'" : "";
            throw Refuse($"the archive has no folder '{options.ArchiveFolder}', so nothing was imported{hint}");
        }

        if (!archive.HasFiles && !options.AllowEmpty && (!archive.HasEntries || await ExistsAsync(cancellationToken)))
        {
            throw Refuse(
                $"the archive has no files, so nothing was imported. Check the command that created it. To leave volume {volume} "
                    + "without files, pass --allow-empty or set LocalVolumeOptions.AllowEmpty"
            );
        }

        if (options.ArchiveFolder is not null || archive.IsExport)
        {
            return;
        }

        string[] top = common.Length > 0 ? common[..CountMountNames(common, await ListMountsAsync(cancellationToken))] : [];
        if (top.Length > 0)
        {
            throw Refuse(
                $"all files in the archive are in the folder '{Show(top)}', which seems to be the volume itself, so nothing was imported. "
                    + $"Pass '--folder {Show(top)}' to import its content, or '--folder .' to keep the folder. "
                    + "In C#, set LocalVolumeOptions.ArchiveFolder"
            );
        }

        if (archive.HasAbsoluteNames)
        {
            throw Refuse(
                "the archive has absolute names, so nothing was imported. Choose the folder whose content to import, "
                    + $"such as '--folder /{Show(common)}'. In C#, set LocalVolumeOptions.ArchiveFolder"
            );
        }
    }

    private static SwarmException Refuse(string message) => new(SwarmErrorCode.InvalidArgument, message);

    private static string Show(string[] folder) => UntrustedText.Truncate(string.Join('/', folder), 300);

    // Returns how many of the folder's first names are a path to the volume, rather than a path within it.
    private int CountMountNames(string[] folder, IEnumerable<string> mountPaths)
    {
        List<string[]> paths = [.. mountPaths.Select(TarImport.Split)];
        if (!archive.HasRoot)
        {
            // 'docker cp' and 'tar -C PARENT' keep only the end of a path.
            paths = [.. paths.SelectMany(static path => path.Select((_, start) => path[start..])), [volume]];
            paths.Add(folder[..(Array.IndexOf(folder, EngineFolder) + 1)]);
        }

        return paths.Where(path => folder.StartsWith(path)).Select(static path => path.Length).DefaultIfEmpty().Max();
    }

    private async Task<bool> ExistsAsync(CancellationToken cancellationToken) =>
        (await _volumes.ListLocalAsync(cancellationToken)).Any(found => found.Name == volume);

    // Returns the paths at which services and sandboxes mount the volume.
    private async Task<IEnumerable<string>> ListMountsAsync(CancellationToken cancellationToken)
    {
        DataLocation[] locations = [.. (await _volumes.ReadLocationsAsync(null, cancellationToken)).Where(l => l.Volume == volume)];
        ListServicesResponse services = await CallAsync(calls.Control.ListServicesAsync(new(), cancellationToken: cancellationToken));
        List<TaskSpec> specs = [.. services.Services.Select(static service => service.Spec.Task)];
        foreach (DataLocation location in locations.Where(DataLocationRecords.IsStandalone))
        {
            var request = new ListTasksRequest { Filters = new() { NodeIds = { location.NodeId } } };
            ListTasksResponse tasks = await CallAsync(calls.Control.ListTasksAsync(request, cancellationToken: cancellationToken));
            specs.AddRange(tasks.Tasks.Select(static task => task.Spec));
        }

        // A name in a spec can be a template.
        HashSet<string> sources = [volume, .. locations.Select(static location => location.Source)];
        return specs
            .SelectMany(static spec => spec.Container?.Mounts ?? [])
            .Where(mount => sources.Contains(mount.Source))
            .Select(static mount => mount.Target);
    }
}
