// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Agent.Networking;

/// <summary>
/// The files of the node's networks. With them, tasks have their networks after a restart, also while no manager responds. Only the user of
/// this program can read them, except the file for tasks. Not thread-safe.
/// </summary>
internal sealed class NodeFiles(string directory)
{
    private const string Incomplete = ".new";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode All = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>The file that tasks see as <c>/etc/resolv.conf</c>.</summary>
    public string ResolvConf { get; } = Path.GetFullPath(Path.Combine(directory, "resolv.conf"));

    /// <summary>Whether the directories exist. False after the node has left its cluster.</summary>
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

    /// <summary>Deletes all files. Files of other parts of the node in the same directory stay.</summary>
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

    /// <summary>Writes the file for tasks. Does nothing if it already has this text.</summary>
    public void SaveResolvConf(string text)
    {
        if (!File.Exists(ResolvConf))
        {
            Write(ResolvConf, System.Text.Encoding.UTF8.GetBytes(text), All);
        }
        else if (File.ReadAllText(ResolvConf) != text)
        {
            // Tasks have this file mounted. A new file with the same name would not be visible there.
            File.WriteAllText(ResolvConf, text);
        }
    }

    /// <summary>Reads the settings of the node. Null if there are none.</summary>
    public Node? LoadNode() => Load(NodePath, Node.Parser);

    /// <summary>Saves the settings of the node.</summary>
    public void SaveNode(Node node) => Write(NodePath, node.ToByteArray(), OwnerOnly);

    /// <summary>Reads the content of the networks. Null if it was not saved.</summary>
    public NetworkChanges? LoadContent() => Load(ContentPath, NetworkChanges.Parser);

    public void SaveContent(NetworkChanges content) => Write(ContentPath, content.ToByteArray(), OwnerOnly);

    /// <summary>Deletes the content of the networks.</summary>
    public void DeleteContent() => File.Delete(ContentPath);

    /// <summary>Reads the tasks with their own namespaces.</summary>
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

    /// <summary>Deletes the file of a task. Does nothing if it does not exist.</summary>
    public void DeleteTask(string taskId) => File.Delete(PathOf(taskId));

    // Ids contain only letters and digits. The check prevents that another id leads to a file in another directory.
    private string PathOf(string taskId) =>
        taskId.Length > 0 && taskId.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            ? Path.Combine(TasksPath, taskId)
            : throw new IOException($"'{taskId}' is not a valid task id");

    // A file that is damaged or that the disk cannot read is treated like a missing file. So the tasks of the other files keep their connections,
    // and the managers send the content again.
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

        // The process can have a mask that removes permissions from new files.
        File.SetUnixFileMode(temporary, mode);

        File.Move(temporary, path, overwrite: true);
    }
}
