// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Agent.Networking;

/// <summary>
/// Persists network state so that tasks stay connected after a restart, even if no manager is reachable. All files except
/// <c>resolv.conf</c> are readable only by their owner. Not thread-safe.
/// </summary>
internal sealed class NodeFiles(string directory)
{
    private const string Incomplete = ".new";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode All = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>The file that tasks see as <c>/etc/resolv.conf</c>.</summary>
    public string ResolvConf { get; } = Path.GetFullPath(Path.Combine(directory, "resolv.conf"));

    /// <summary>Whether the directories exist, which is no longer the case after the node leaves its cluster.</summary>
    public bool IsCreated => Directory.Exists(TasksPath);

    private string TasksPath => Path.Combine(directory, "tasks");

    private string NodePath => Path.Combine(directory, "node");

    private string ContentPath => Path.Combine(directory, "content");

    /// <summary>Creates the directories.</summary>
    /// <exception cref="IOException">The directory cannot be created.</exception>
    public void Create()
    {
        const UnixFileMode enter = UnixFileMode.UserExecute;
        Directory.CreateDirectory(directory, OwnerOnly | enter);
        Directory.CreateDirectory(TasksPath, OwnerOnly | enter);
    }

    /// <summary>Deletes the state files, leaving other components' files in the directory untouched.</summary>
    public void Clear()
    {
        if (IsCreated)
        {
            Directory.Delete(TasksPath, recursive: true);
            File.Delete(NodePath);
            File.Delete(ContentPath);
            File.Delete(ResolvConf);
        }
    }

    /// <summary>Writes the tasks' <c>resolv.conf</c> if its contents have changed.</summary>
    public void SaveResolvConf(string text)
    {
        if (!File.Exists(ResolvConf))
        {
            Write(ResolvConf, System.Text.Encoding.UTF8.GetBytes(text), All);
        }
        else if (File.ReadAllText(ResolvConf) != text)
        {
            // Write in place, because tasks have this file mounted and wouldn't see a replacement.
            File.WriteAllText(ResolvConf, text);
        }
    }

    /// <summary>Loads the node settings, or returns null if none were saved.</summary>
    public Node? LoadNode() => Load(NodePath, Node.Parser);

    /// <summary>Saves the node settings.</summary>
    public void SaveNode(Node node) => Write(NodePath, node.ToByteArray(), OwnerOnly);

    /// <summary>Loads the network state, or returns null if none was saved.</summary>
    public NetworkChanges? LoadContent() => Load(ContentPath, NetworkChanges.Parser);

    public void SaveContent(NetworkChanges content) => Write(ContentPath, content.ToByteArray(), OwnerOnly);

    /// <summary>Deletes the saved network state.</summary>
    public void DeleteContent() => File.Delete(ContentPath);

    /// <summary>Loads the tasks that have dedicated network namespaces.</summary>
    public IReadOnlyList<ClusterTask> LoadTasks() =>
        [
            .. Directory
                .GetFiles(TasksPath)
                .Where(static f => !f.EndsWith(Incomplete, StringComparison.Ordinal))
                .Select(static f => Load(f, ClusterTask.Parser))
                .OfType<ClusterTask>(),
        ];

    /// <summary>Saves the networks and ports of a task.</summary>
    public void SaveTask(ClusterTask task)
    {
        // The rest of the task is not needed, and can contain secrets.
        var saved = new ClusterTask { Id = task.Id, Endpoint = task.Endpoint };
        saved.Networks.AddRange(task.Networks);
        Write(PathOf(task.Id), saved.ToByteArray(), OwnerOnly);
    }

    /// <summary>Deletes a task's file, if it exists.</summary>
    public void DeleteTask(string taskId) => File.Delete(PathOf(taskId));

    // Validate the ID to prevent path traversal.
    private string PathOf(string taskId) =>
        taskId.Length > 0 && taskId.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            ? Path.Combine(TasksPath, taskId)
            : throw new IOException($"'{taskId}' is not a valid task ID");

    // Treat a corrupt or unreadable file as missing, so that other tasks stay connected. The managers resend the state.
    private static T? Load<T>(string path, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        try
        {
            return parser.ParseFrom(File.ReadAllBytes(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static void Write(string path, byte[] bytes, UnixFileMode mode)
    {
        string temporary = path + Incomplete;
        using (
            var file = new FileStream(
                temporary,
                new FileStreamOptions
                {
                    Mode = FileMode.Create,
                    Access = FileAccess.Write,
                    UnixCreateMode = mode,
                }
            )
        )
        {
            file.Write(bytes);
        }

        // The umask may have removed permissions.
        File.SetUnixFileMode(temporary, mode);

        File.Move(temporary, path, overwrite: true);
    }
}
