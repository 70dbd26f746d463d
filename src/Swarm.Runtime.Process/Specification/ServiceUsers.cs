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
/// Assigns each service a dedicated UID, with no account, so that the kernel isolates its processes and files from other services. This
/// type is thread-safe.
/// </summary>
/// <remarks>
/// The UID is a hash of the service name and the state directory, so it is stable across updates, reboots and usually nodes. On a
/// collision, the next hash is tried, as systemd does for <c>DynamicUser</c>.
/// </remarks>
internal sealed class ServiceUsers
{
    // systemd, SSSD and container tools do not allocate IDs in this range.
    private static readonly UserRange s_defaultRange = new(0x7800_0000, 0x0700_0000);

    // Fallback for containers, which often map only the first 65,536 IDs. Few accounts use this range.
    private static readonly UserRange s_fallbackRange = new(30_000, 30_000);

    private readonly Lock _lock = new();
    private readonly Lock _volumeLock = new();
    private readonly Dictionary<string, ServiceUser> _tasks = new(StringComparer.Ordinal);
    private readonly string _tasksDirectory;
    private readonly UserRange? _range;

    /// <summary>Restores the user reservations of tasks left by a previous agent.</summary>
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
                ProcessLog.RecoveredTaskNotPrepared(logger, id, e.Message);
            }
        }
    }

    /// <summary>Returns an ID range that is fully mapped on this machine or container, or null if there is none.</summary>
    /// <param name="users">The content of <c>/proc/self/uid_map</c>.</param>
    /// <param name="groups">The content of <c>/proc/self/gid_map</c>.</param>
    public static UserRange? SelectRange(string users, string groups) =>
        new UserRange?[] { s_defaultRange, s_fallbackRange }.FirstOrDefault(range =>
            range!.Value.IsMappedBy(users) && range.Value.IsMappedBy(groups)
        );

    /// <summary>Reserves a user for a task until <see cref="Release"/> is called.</summary>
    /// <exception cref="TaskControllerException">No UID is available on this machine.</exception>
    public ServiceUser Reserve(ClusterTask task)
    {
        const int maxAttempts = 1000;
        UserRange range = _range
            ?? throw new TaskControllerException(
                $"this node's user namespace has no user IDs from {s_fallbackRange.First} to {s_fallbackRange.First + s_fallbackRange.Count - 1}. Add them, "
                    + "or set a user for all tasks of this node with 'swarmd --process-user USER'"
            );

        // A standalone task gets a dedicated user.
        string service =
            !TaskSettings.IsStandalone(task) && task.ServiceAnnotations?.Name is { Length: > 0 } name
                ? name
                : ServiceUser.GetTaskUserName(task.Id);
        lock (_lock)
        {
            ServiceUser? user = _tasks.Values.FirstOrDefault(other => other.Service == service);
            for (int attempt = 0; user is null && attempt < maxAttempts; attempt++)
            {
                uint next = range.Select($"{service}\0{_tasksDirectory}\0{attempt.ToString(CultureInfo.InvariantCulture)}");
                user = IsFree(next) ? new ServiceUser(next, service) : null;
            }

            ServiceUser assigned = user ?? throw new TaskControllerException("this node has no free user ID for the task");
            _tasks[task.Id] = assigned;
            return assigned;
        }
    }

    /// <summary>
    /// Reserves a user for a task that mounts cluster volumes. A new volume is owned by the first service to use it. Services that mount it
    /// later get the same user, so that they can access the existing files.
    /// </summary>
    /// <param name="volumes">The volume paths.</param>
    /// <param name="cancellationToken">Cancels the call. Cannot interrupt I/O on unresponsive storage.</param>
    /// <returns>The user, or null if a volume belongs to a non-service user such as <c>nobody</c> or its owner cannot be changed.</returns>
    /// <exception cref="TaskControllerException">The volumes belong to different users.</exception>
    public ServiceUser? Reserve(ClusterTask task, IReadOnlyList<string> volumes, CancellationToken cancellationToken = default)
    {
        // Probe the volumes outside the lock, so that unresponsive storage blocks only the tasks that use it.
        _ = volumes.Count(IsNew);
        cancellationToken.ThrowIfCancellationRequested();
        lock (_volumeLock)
        {
            ILookup<bool, string> isNew = volumes.ToLookup(IsNew);
            uint?[] owners = [.. isNew[false].Select(FindServiceOwner).Distinct()];
            if (owners.Length > 1)
            {
                throw new TaskControllerException(
                    "the task's cluster volumes belong to different users. Set a user that can access all of them: "
                        + "'swarmctl service update SERVICE --user USER' (in C#: ProcessBuilder.User)"
                );
            }

            if (owners is [null])
            {
                return null;
            }

            ServiceUser user = owners is [{ } owner] ? new ServiceUser(owner, $"owner {owner}") : Reserve(task);
            if (!isNew[true].All(path => SetOwner(path, user.Id)))
            {
                // Some network storage rejects chown. Give up the service user, or the next task could not access its files.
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

    /// <summary>Releases a task's user. Call only after all of the task's processes and files are gone.</summary>
    public void Release(string taskId)
    {
        lock (_lock)
        {
            _tasks.Remove(taskId);
        }
    }

    // The file is missing if the kernel does not support user namespaces.
    private static string ReadMap(string path) => File.Exists(path) ? File.ReadAllText(path) : "0 0 4294967295";

    // A freshly formatted file system contains only lost+found.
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

    // Check running processes too, because another node on this machine may have picked the same ID.
    private bool IsFree(uint id) =>
        _tasks.Values.All(other => other.Id != id)
        && !UserAccount.Exists(id)
        && !UserGroup.Exists(id)
        && !ProcessTable.HasProcessOwnedBy(id);
}

/// <summary>The user assigned to a service.</summary>
/// <param name="Id">The UID, which is also used as the GID.</param>
/// <param name="Service">The name of the service.</param>
internal sealed record ServiceUser(uint Id, string Service)
{
    /// <summary>Gets the name for a user that belongs to a single task. No service can have this name.</summary>
    public static string GetTaskUserName(string taskId) => $"task {taskId}";
}

/// <summary>A range of UIDs and the matching GIDs.</summary>
/// <param name="First">The first ID.</param>
/// <param name="Count">The number of IDs.</param>
internal readonly record struct UserRange(uint First, uint Count)
{
    /// <summary>Determines whether a uid_map or gid_map covers the entire range.</summary>
    public bool IsMappedBy(string map)
    {
        // Each line holds the first ID inside the namespace, the first ID outside it, and the count.
        ulong first = First;
        ulong end = (ulong)First + Count;
        return map.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Select(static words => (First: Number(words[0]), Count: Number(words[2])))
            .Any(part => part.First <= first && part.First + part.Count >= end);
    }

    /// <summary>Determines whether an ID is in this range.</summary>
    public bool Contains(uint id) => id >= First && id - First < Count;

    /// <summary>Hashes a string to an ID in this range.</summary>
    public uint Select(string text) =>
        First + (BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text))) % Count);

    private static ulong Number(string text) => ulong.Parse(text, CultureInfo.InvariantCulture);
}
