// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Samples.VolumePlugin;

/// <summary>
/// Stores each volume as a directory. A second directory holds an empty file for each node the volume is attached to. All methods are
/// idempotent because the cluster retries failed calls.
/// </summary>
/// <param name="root">The directory that all nodes share.</param>
internal sealed class VolumeFiles(string root)
{
    private const UnixFileMode AllUsers =
        UnixFileMode.UserRead
        | UnixFileMode.UserWrite
        | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead
        | UnixFileMode.GroupWrite
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead
        | UnixFileMode.OtherWrite
        | UnixFileMode.OtherExecute;

    /// <summary>Creates a volume. Tasks can run as any user, so all users can write to it.</summary>
    public void Create(string id)
    {
        Directory.CreateDirectory(ContentOf(id));
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(ContentOf(id), AllUsers);
        }

        Directory.CreateDirectory(NodesOf(id));
    }

    /// <summary>Deletes a volume and its contents.</summary>
    public void Delete(string id)
    {
        if (Directory.Exists(NodesOf(id)) && Directory.EnumerateFiles(NodesOf(id)).Any())
        {
            throw Error(StatusCode.FailedPrecondition, $"volume {id} is still attached to a node");
        }

        DeleteDirectory(ContentOf(id));
        DeleteDirectory(NodesOf(id));
    }

    /// <summary>Attaches a volume to a node.</summary>
    /// <param name="id">The volume ID.</param>
    /// <param name="isShared">Whether several nodes can use the volume at the same time.</param>
    public void Attach(string id, string node, bool isShared)
    {
        Find(id);
        if (!isShared && Directory.EnumerateFiles(NodesOf(id)).Select(Path.GetFileName).FirstOrDefault(n => n != node) is { } other)
        {
            throw Error(StatusCode.FailedPrecondition, $"volume {id} is attached to node {other}");
        }

        File.WriteAllText(Path.Combine(NodesOf(id), CheckName(node)), "");
    }

    /// <summary>Detaches a volume from a node, or from all nodes if the name is empty.</summary>
    public void Detach(string id, string node)
    {
        if (!Directory.Exists(NodesOf(id)))
        {
            return;
        }

        foreach (string file in Directory.GetFiles(NodesOf(id)).Where(f => node.Length == 0 || Path.GetFileName(f) == node))
        {
            File.Delete(file);
        }
    }

    /// <summary>Gets the directory of an existing volume.</summary>
    public string Find(string id) =>
        Directory.Exists(ContentOf(id)) ? ContentOf(id) : throw Error(StatusCode.NotFound, $"volume {id} does not exist");

    /// <summary>Creates a gRPC exception with the given status.</summary>
    public static RpcException Error(StatusCode code, string message) => new(new Status(code, message));

    private string ContentOf(string id) => Path.Combine(root, "volumes", CheckName(id));

    private string NodesOf(string id) => Path.Combine(root, "nodes", CheckName(id));

    private static string CheckName(string name) =>
        name.Length > 0 && name is not ("." or "..") && !name.Contains('/', StringComparison.Ordinal)
            ? name
            : throw Error(StatusCode.InvalidArgument, $"'{name}' is not a valid name");

    private static void DeleteDirectory(string path)
    {
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
    }
}
