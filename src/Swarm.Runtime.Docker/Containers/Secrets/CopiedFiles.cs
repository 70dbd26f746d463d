// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Formats.Tar;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Secrets;

/// <summary>Copies secrets and configs into a container when the engine cannot mount this machine's files.</summary>
/// <remarks>
/// The copies are stored on disk, because a tmpfs does not exist until the container starts. Secrets go in an anonymous volume, which is
/// deleted with the container and excluded from <c>docker commit</c> and <c>docker export</c>. In a run or sandbox, the guest
/// writes them to a tmpfs instead.
/// </remarks>
internal static class CopiedFiles
{
    private const string Secrets = "/run/secrets";

    /// <summary>Determines which volumes are needed to hold the copied files.</summary>
    /// <param name="files">The task's files.</param>
    /// <param name="mounts">The task's mounts.</param>
    /// <param name="isReadOnly">True if the container's root file system is read-only.</param>
    /// <returns>The directories that need an anonymous volume.</returns>
    /// <exception cref="TaskControllerException">Fatal: a file cannot be copied to its target.</exception>
    public static IReadOnlyList<string> PlanVolumes(IReadOnlyList<DependencyFile> files, IReadOnlyList<Mount> mounts, bool isReadOnly)
    {
        var volumes = new SortedSet<string>(StringComparer.Ordinal);
        foreach (DependencyFile file in files.Where(static f => f.HostPath is null))
        {
            bool isSecret = IsBelow(file.Target, Secrets);

            // A tmpfs would hide the copy. In other mounts, it would outlive the task and be visible to other tasks.
            if (mounts.FirstOrDefault(m => IsBelow(file.Target, m.Target) && !(isSecret && IsBelow(Secrets, m.Target))) is { } mount)
            {
                throw Rejected(file, $"it is inside the mount at '{mount.Target}'. Use a target outside this mount");
            }

            string directory = file.Target[..file.Target.LastIndexOf('/')];
            if (isSecret)
            {
                volumes.Add(Secrets);
            }
            else if (isReadOnly && directory.Length == 0)
            {
                throw Rejected(file, "the root file system is read-only. Use a target in a directory, such as /config" + file.Target);
            }
            else if (isReadOnly)
            {
                volumes.Add(directory);
            }
        }

        return [.. volumes];
    }

    /// <summary>Replaces the volume for secrets with a tmpfs, if the guest writes them.</summary>
    public static void ReplaceVolume(IEnumerable<DependencyFile> files, IList<Mount> mounts)
    {
        if (files.Any(static file => file.MemoryPath == file.Target))
        {
            int index = mounts.IndexOf(mounts.Single(static mount => mount.Target == Secrets));
            mounts[index] = new Mount
            {
                Type = "tmpfs",
                Target = Secrets,
                TmpfsOptions = new TmpfsOptions { Mode = 0b111_101_101 },
            };
        }
    }

    /// <summary>Copies the files into a container that has not started yet. Idempotent.</summary>
    /// <exception cref="TaskControllerException">The engine rejected a file.</exception>
    public static async Task CopyAsync(
        EngineAccess access,
        string container,
        IReadOnlyList<DependencyFile> files,
        bool isReadOnly,
        CancellationToken stop
    )
    {
        foreach (DependencyFile file in files.Where(static f => f.HostPath is null && f.MemoryPath != f.Target))
        {
            // The engine creates missing directories, but in a read-only container the extraction root must be a volume.
            string start = "";
            if (IsBelow(file.Target, Secrets))
            {
                start = Secrets;
            }
            else if (isReadOnly)
            {
                start = file.Target[..file.Target.LastIndexOf('/')];
            }

            using MemoryStream archive = Pack(file, file.Target[(start.Length + 1)..]);
            var parameters = new CopyToContainerParameters { Path = start + "/" };
            try
            {
                await access.CallAsync(
                    (client, token) => client.Containers.ExtractArchiveToContainerAsync(container, parameters, archive, token),
                    stop
                );
            }
            catch (DockerApiException e)
            {
                throw Rejected(file, EngineAccess.GetMessage(e));
            }
        }
    }

    private static MemoryStream Pack(DependencyFile file, string name)
    {
        var archive = new MemoryStream();
        using (var writer = new TarWriter(archive, TarEntryFormat.Pax, leaveOpen: true))
        {
            writer.WriteEntry(
                file.MemoryPath is { } path
                    ? new PaxTarEntry(TarEntryType.SymbolicLink, name) { LinkName = path }
                    : new PaxTarEntry(TarEntryType.RegularFile, name)
                    {
                        Uid = ToId(file, file.User),
                        Gid = ToId(file, file.Group),
                        Mode = file.Mode,
                        DataStream = new MemoryStream(file.Data.ToByteArray()),
                    }
            );
        }

        archive.Position = 0;
        return archive;
    }

    private static int ToId(DependencyFile file, uint id) =>
        id <= int.MaxValue ? (int)id : throw Rejected(file, $"the ID {id} is too large. Use an ID up to {int.MaxValue}");

    private static bool IsBelow(string path, string directory) => path.StartsWith(directory.TrimEnd('/') + "/", StringComparison.Ordinal);

    private static TaskControllerException Rejected(DependencyFile file, string why) =>
        new($"the engine cannot mount files from this machine, and {file.Target} cannot be copied into the container: {why}");
}
