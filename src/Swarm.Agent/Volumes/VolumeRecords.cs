// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Unix.Internal;

namespace Swarm.Agent.Volumes;

/// <summary>
/// Files that describe the cluster volumes of this node. With them, the node can release a volume after a restart, also if the managers no
/// longer know it.
/// </summary>
internal static class VolumeRecords
{
    private const string Folder = "records";
    private const string NewSuffix = ".new";

    /// <summary>Gets the path of the file of a volume.</summary>
    internal static string PathOf(string directory, string id) => Path.Combine(directory, Folder, id);

    /// <summary>Writes the file of a volume. Call this method before the first call to the plugin.</summary>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the file cannot be written, for example because the disk is full or read-only.
    /// </exception>
    internal static void Save(string path, VolumeAssignment volume)
    {
        string folder = Path.GetDirectoryName(path)!;
        try
        {
            // Plugins can put confidential values into the description.
            PrivateFiles.CreateDirectory(folder);
            File.WriteAllBytes(path + NewSuffix, volume.ToByteArray());
            PrivateFiles.Move(path + NewSuffix, path, overwrite: true);
        }
        catch (Exception e) when (IsDiskError(e))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the node cannot write to {folder}: {e.Message.TrimEnd('.')}. Check the free space and the permissions of this directory.",
                e
            );
        }
    }

    /// <summary>Reads the files of all volumes.</summary>
    /// <param name="directory">The directory for all volumes.</param>
    /// <param name="onError">Receives the reason for each file that cannot be read. The other files are still read.</param>
    internal static IReadOnlyList<VolumeAssignment> Load(string directory, Action<string> onError)
    {
        string folder = Path.Combine(directory, Folder);
        var volumes = new List<VolumeAssignment>();
        try
        {
            string[] files = Directory.Exists(folder) ? Directory.GetFiles(folder) : [];
            foreach (string file in files.Order(StringComparer.Ordinal))
            {
                if (!file.EndsWith(NewSuffix, StringComparison.Ordinal) && TryRead(file, onError) is { } volume)
                {
                    volumes.Add(volume);
                }
            }
        }
        catch (Exception e) when (IsDiskError(e))
        {
            onError(e.Message);
        }

        return volumes;
    }

    // If the machine lost power, a file can be incomplete. Then the volume is not mounted any more.
    private static VolumeAssignment? TryRead(string file, Action<string> onError)
    {
        try
        {
            VolumeAssignment volume = VolumeAssignment.Parser.ParseFrom(File.ReadAllBytes(file));
            if (volume.Id == Path.GetFileName(file))
            {
                return volume;
            }

            onError($"{file} is incomplete");
            return null;
        }
        catch (InvalidProtocolBufferException e)
        {
            onError($"{file} is damaged: {e.Message}");
            return null;
        }
        catch (Exception e) when (IsDiskError(e))
        {
            onError(e.Message);
            return null;
        }
    }

    private static bool IsDiskError(Exception error) => error is IOException or UnauthorizedAccessException;
}

/// <summary>The paths of one cluster volume on this node.</summary>
/// <param name="Staged">The directory in which the plugin prepares the volume.</param>
/// <param name="Published">The path at which tasks use the volume.</param>
/// <param name="Record">The file that describes the volume (<see cref="VolumeRecords"/>).</param>
internal sealed record VolumePaths(string Staged, string Published, string Record)
{
    internal static VolumePaths Of(string directory, string id) =>
        new(Path.Combine(directory, "staged", id), Path.Combine(directory, "published", id), VolumeRecords.PathOf(directory, id));
}
