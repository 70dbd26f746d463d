// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Gives each service its own user id. So the kernel protects its processes and files from the tasks of other services. These users have no
/// account. Thread-safe.
/// </summary>
/// <remarks>
/// The id is a hash of the name of the service and of the state directory. So a service keeps its id after an update, after a restart of the
/// machine, and usually on other nodes. If the id is in use, the next hash is tried, as systemd does for <c>DynamicUser</c>.
/// </remarks>
internal sealed class ServiceUsers
{
    // systemd, SSSD and the tools for containers assign no ids in this range.
    private static readonly UserRange s_usual = new(0x7800_0000, 0x0700_0000);

    // A container often has only the first 65,536 ids. Few accounts have ids in this range.
    private static readonly UserRange s_small = new(30_000, 30_000);

    private readonly Lock _lock = new();
    private readonly Lock _volumeLock = new();
    private readonly Dictionary<string, ServiceUser> _tasks = new(StringComparer.Ordinal);
    private readonly string _tasksDirectory;
    private readonly UserRange? _range;

    /// <summary>Reads the users of the tasks that an earlier agent left.</summary>
    public ServiceUsers(string tasksDirectory, ILogger logger)
    {
        _tasksDirectory = tasksDirectory;
        _range = SelectRange(ReadMap("/proc/self/uid_map"), ReadMap("/proc/self/gid_map"));
        foreach (string id in Directory.GetDirectories(tasksDirectory).Select(static path => Path.GetFileName(path)))
        {
            try
            {
                if (TaskRecord.Load(new TaskDirectory(tasksDirectory, id).Record)?.ServiceUser is { } user)
                {
                    _tasks[id] = user;
                }
            }
            catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException)
            {
                ProcessLog.PreparedAgain(logger, id, e.Message);
            }
        }
    }

    /// <summary>Selects the ids that this machine or container has. Null if it has too few.</summary>
    /// <param name="users">The content of <c>/proc/self/uid_map</c>.</param>
    /// <param name="groups">The content of <c>/proc/self/gid_map</c>.</param>
    public static UserRange? SelectRange(string users, string groups) =>
        new UserRange?[] { s_usual, s_small }.FirstOrDefault(range => range!.Value.IsIn(users) && range.Value.IsIn(groups));

    /// <summary>Reserves the user of a task, until <see cref="Release"/>.</summary>
    /// <exception cref="TaskControllerException">This machine has no free user id.</exception>
    public ServiceUser Reserve(ClusterTask task)
    {
        const int maxAttempts = 1000;
        UserRange range = _range
            ?? throw new TaskControllerException(
                $"the user namespace of this node has no user ids from {s_small.First} to {s_small.First + s_small.Count - 1}. Add them, or set "
                    + "a user for all tasks of this node with 'swarmd --process-user USER'"
            );

        // A task without a service has its own user.
        string service =
            !TaskSettings.IsStandalone(task) && task.ServiceAnnotations?.Name is { Length: > 0 } name
                ? name
                : ServiceUser.NameOfTask(task.Id);
        lock (_lock)
        {
            ServiceUser? user = _tasks.Values.FirstOrDefault(other => other.Service == service);
            for (int attempt = 0; user is null && attempt < maxAttempts; attempt++)
            {
                uint next = range.Select($"{service}\0{_tasksDirectory}\0{attempt.ToString(CultureInfo.InvariantCulture)}");
                user = IsFree(next) ? new ServiceUser(next, service) : null;
            }

            ServiceUser assigned = user ?? throw new TaskControllerException("this node has no free user id for the task");
            _tasks[task.Id] = assigned;
            return assigned;
        }
    }

    /// <summary>
    /// Reserves the user of a task with cluster volumes. A new volume belongs to the first service that uses it. Other services that use the
    /// volume later get the same user, because its files stay.
    /// </summary>
    /// <param name="volumes">The paths of the volumes.</param>
    /// <param name="cancellationToken">Cancels the call. It has no effect while the storage does not respond.</param>
    /// <returns>The user. Null if a volume has files of other users, for example of <c>nobody</c>.</returns>
    /// <exception cref="TaskControllerException">The volumes belong to different users.</exception>
    public ServiceUser? Reserve(ClusterTask task, IReadOnlyList<string> volumes, CancellationToken cancellationToken = default)
    {
        // Storage that does not respond must only delay its own tasks. So this first access needs no lock.
        _ = volumes.Count(IsNew);
        cancellationToken.ThrowIfCancellationRequested();
        lock (_volumeLock)
        {
            ILookup<bool, string> isNew = volumes.ToLookup(IsNew);
            uint?[] owners = [.. isNew[false].Select(FindServiceOwner).Distinct()];
            if (owners.Length > 1)
            {
                throw new TaskControllerException(
                    "the cluster volumes of the task belong to different users. Set a user that can access all of them: 'swarmctl service update "
                        + "SERVICE --user USER'"
                );
            }

            if (owners is [null])
            {
                return null;
            }

            ServiceUser user = owners is [{ } owner] ? new ServiceUser(owner, $"owner {owner}") : Reserve(task);
            if (!isNew[true].All(path => SetOwner(path, user.Id)))
            {
                // Some network storage does not allow this. Then the next task could not use the files of this user.
                _ = isNew[true].Count(static path => SetOwner(path, 0));
                Release(task.Id);
                return null;
            }

            lock (_lock)
            {
                _tasks[task.Id] = user;
                return user;
            }
        }
    }

    /// <summary>Releases the user of a task. Call this method after all processes and files of the task are removed.</summary>
    public void Release(string taskId)
    {
        lock (_lock)
        {
            _tasks.Remove(taskId);
        }
    }

    // A kernel without user namespaces has no such file.
    private static string ReadMap(string path) => File.Exists(path) ? File.ReadAllText(path) : "0 0 4294967295";

    // A new file system contains only this directory.
    private static bool IsNew(string volume) =>
        FileStatus.Get(volume, followLink: true) is { Kind: FileKind.Directory, User: 0 }
        && Directory.EnumerateFileSystemEntries(volume).All(static path => Path.GetFileName(path) == "lost+found");

    private static bool SetOwner(string path, uint user)
    {
        const uint unchanged = uint.MaxValue;
        return LibC.fchownat(LibC.CurrentDirectory, in LibC.ToCString(path)[0], user, unchanged, 0) == 0;
    }

    private uint? FindServiceOwner(string volume)
    {
        uint user = FileStatus.Get(volume, followLink: true).User;
        return _range?.Contains(user) == true ? user : null;
    }

    // Another node on this machine may have selected the same id.
    private bool IsFree(uint id) =>
        _tasks.Values.All(other => other.Id != id) && !UserAccount.Exists(id) && !UserGroup.Exists(id) && !ProcessTable.HasProcessOf(id);
}

/// <summary>The user of a service.</summary>
/// <param name="Id">The user id. The group has the same id.</param>
/// <param name="Service">The name of the service.</param>
internal sealed record ServiceUser(uint Id, string Service)
{
    /// <summary>Gets the name for a user that belongs to a single task. No service can have this name.</summary>
    public static string NameOfTask(string taskId) => $"task {taskId}";
}

/// <summary>A range of user ids. The groups with the same ids belong to it, too.</summary>
/// <param name="First">The first id.</param>
/// <param name="Count">The number of ids.</param>
internal readonly record struct UserRange(uint First, uint Count)
{
    /// <summary>Whether a map of a user namespace contains the complete range.</summary>
    public bool IsIn(string map)
    {
        // Each line contains the first id, the first id outside of the namespace, and the number of ids.
        ulong first = First;
        ulong end = (ulong)First + Count;
        return map.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Select(static words => (First: Number(words[0]), Count: Number(words[2])))
            .Any(part => part.First <= first && part.First + part.Count >= end);
    }

    /// <summary>Whether an id is in this range.</summary>
    public bool Contains(uint id) => id >= First && id - First < Count;

    /// <summary>Selects an id by the hash of a text.</summary>
    public uint Select(string text) =>
        First + (BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text))) % Count);

    private static ulong Number(string text) => ulong.Parse(text, CultureInfo.InvariantCulture);
}
