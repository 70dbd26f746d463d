// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>An operating system user that tasks can run as.</summary>
/// <param name="Name">The user name, or the UID if the user has no name.</param>
/// <param name="Uid">The user ID.</param>
/// <param name="Gid">The primary group ID.</param>
/// <param name="Groups">The IDs of all groups the user belongs to.</param>
/// <param name="Home">The home directory, or "/" if unknown.</param>
internal sealed record UserAccount(string Name, uint Uid, uint Gid, IReadOnlyList<uint> Groups, string Home)
{
    private const int MaxGroups = 1024;

    /// <summary>
    /// Gets whether the user was assigned by <see cref="ServiceUsers"/>, in which case other users cannot read the files its tasks create.
    /// </summary>
    public bool IsService { get; private init; }

    /// <summary>Finds a user by "user", "uid", "user:group" or "uid:gid".</summary>
    /// <exception cref="TaskControllerException">The user or group does not exist.</exception>
    public static UserAccount Find(string text)
    {
        int colon = text.IndexOf(':');
        string user = colon < 0 ? text : text[..colon];
        string? group = colon < 0 ? null : text[(colon + 1)..];
        bool isNumber = uint.TryParse(user, NumberStyles.None, CultureInfo.InvariantCulture, out uint uid);
        UserAccount? known = LookUp(user, isNumber ? uid : null);
        if (known is null && !isNumber)
        {
            throw new TaskControllerException($"unknown user: {user}");
        }

        if (group is not null)
        {
            uint gid = FindGroup(group);
            return known is null ? new UserAccount(user, uid, gid, [gid], "/") : known with { Gid = gid, Groups = [gid, .. known.Groups] };
        }

        return known ?? throw new TaskControllerException($"unknown user: {user}. A uid without an account needs a group: use {user}:GID.");
    }

    /// <summary>Checks whether a file's mode grants this user the permissions, which are given as the bits for others.</summary>
    public bool IsAllowed(FileStatus file, UnixFileMode permissions)
    {
        int shift = Groups.Contains(file.Group) ? 3 : 0;
        int needed = (int)permissions << (file.User == Uid ? 6 : shift);
        return Uid == 0 || ((int)file.Mode & needed) == needed;
    }

    public static bool Exists(uint id) => LookUp("", id) is not null;

    /// <summary>Creates a per-service user, which has no system account. Its home is the task's work directory, if accessible.</summary>
    public static UserAccount OfService(uint id, TaskDirectory directory)
    {
        var user = new UserAccount(string.Create(CultureInfo.InvariantCulture, $"swarm-{id}"), id, id, [id], "/") { IsService = true };
        return ProcessPlanner.CanAccess(Path.GetDirectoryName(directory.Root)!, user) ? user with { Home = directory.Work } : user;
    }

    /// <summary>Finds the unprivileged <c>nobody</c> user, falling back to UID 65534 on minimal systems that lack the account.</summary>
    public static UserAccount FindNobody()
    {
        const string name = "nobody";
        const uint id = 65534;
        return LookUp(name, null) ?? new UserAccount(name, id, id, [id], "/");
    }

    private static unsafe UserAccount? LookUp(string name, uint? uid)
    {
        if (UserGroup.FindUser(name, uid) is not { } user)
        {
            return null;
        }

        uint[] groups = new uint[MaxGroups];
        int count = MaxGroups;
        fixed (uint* list = groups)
        {
            if (LibC.getgrouplist(user.Name, user.Gid, list, &count) < 0)
            {
                throw new TaskControllerException($"user {user.Name} is in more than {MaxGroups} groups");
            }
        }

        return new UserAccount(user.Name, user.Uid, user.Gid, groups[..count], user.Home.Length > 0 ? user.Home : "/");
    }

    private static uint FindGroup(string group) =>
        uint.TryParse(group, NumberStyles.None, CultureInfo.InvariantCulture, out uint gid)
            ? gid
            : UserGroup.Find(group) ?? throw new TaskControllerException($"unknown group: {group}");
}
