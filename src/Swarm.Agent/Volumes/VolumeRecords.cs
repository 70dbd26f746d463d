// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Unix.Internal;

namespace Swarm.Agent.Volumes;

/// <summary>
/// Records this node's cluster volumes on disk so that it can release them after a restart, even if the managers no longer track them.
/// </summary>
internal static class VolumeRecords
{
    private const string Folder = "records";
    private const string NewSuffix = ".new";

    /// <summary>Gets the path of a volume's record file.</summary>
    internal static string PathOf(string directory, string id) => Path.Combine(directory, Folder, id);

    /// <summary>Writes a volume's record file. Call this before the first plugin call.</summary>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the file cannot be written, for example because the disk is full or read-only.
    /// </exception>
    internal static void Save(string path, VolumeAssignment volume)
    {
        string folder = Path.GetDirectoryName(path)!;
        try
        {
            // The record may contain sensitive values from the plugin.
            PrivateFiles.CreateDirectory(folder);
            File.WriteAllBytes(path + NewSuffix, volume.ToByteArray());
            PrivateFiles.Move(path + NewSuffix, path, overwrite: true);
        }
        catch (Exception e) when (IsDiskError(e))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the node cannot write to {folder}: {e.Message.TrimEnd('.')}. Check the directory's free space and permissions.",
                e
            );
        }
    }

    /// <summary>Reads all volume records.</summary>
    /// <param name="directory">The root volume directory.</param>
    /// <param name="onError">Called with the error for each unreadable file, which is then skipped.</param>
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

    // A power loss can leave a partial file. Skipping it is safe because the volume is no longer mounted.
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
            onError($"{file} is corrupt: {e.Message}");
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

/// <summary>A cluster volume's paths on this node.</summary>
/// <param name="Directory">The directory for all of the node's volumes.</param>
/// <param name="Staged">The plugin's staging directory.</param>
/// <param name="Published">The path at which tasks access the volume.</param>
/// <param name="Record">The file that describes the volume (<see cref="VolumeRecords"/>).</param>
internal sealed record VolumePaths(string Directory, string Staged, string Published, string Record)
{
    internal static VolumePaths Of(string directory, string id) =>
        new(
            directory,
            Path.Combine(directory, "staged", id),
            Path.Combine(directory, "published", id),
            VolumeRecords.PathOf(directory, id)
        );
}
