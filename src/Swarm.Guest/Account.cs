// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>A user that programs and file operations run as.</summary>
internal sealed unsafe record Account(uint User, uint Group, uint[] Groups, string Home)
{
    /// <summary>The guest's own user and group ID. With a different one, not even root can signal, trace or renice it.</summary>
    public const uint GuestId = 65533;

    private const int MaxDatabaseBytes = 1 << 20;
    private const uint CapabilityVersion = 0x20080522;

    private static readonly Account Guest = new(GuestId, GuestId, [], "/");
    private static ulong _permitted;
    private static ulong _borrowed;

    /// <summary>Gets whether the container was given CAP_SYS_PTRACE. Valid after <see cref="Isolate"/>.</summary>
    public static bool CanTrace => (_permitted & (1 << 19)) != 0;

    /// <summary>Switches the guest from root to its own user, keeping its capabilities.</summary>
    /// <param name="isSealed">Whether to keep even that user from tracing it or lowering its limits, which needs equal group IDs.</param>
    public static void Isolate(long borrowedCapabilities, bool isSealed)
    {
        uint* header = stackalloc uint[] { CapabilityVersion, 0 };
        uint* sets = stackalloc uint[6];
        Check(capget(header, sets), "read the guest's capabilities");
        _permitted = sets[1] | ((ulong)sets[4] << 32);
        _borrowed = (ulong)borrowedCapabilities;

        const string action = "switch to user 65533, which the engine's user namespace must include";

        // Unlike Linux, gVisor lets the owner of a stream open it through another user's /proc/PID/fd.
        for (int stream = 0; stream < 3; stream++)
        {
            _ = fchownat(stream, [0], GuestId, GuestId, AT_EMPTY_PATH);
        }

        Check(prctl(PR_SET_KEEPCAPS, 1), action);
        Check(setresgid(GuestId, GuestId, isSealed ? GuestId - 1 : GuestId), action);
        Check(setresuid(GuestId, GuestId, GuestId), action);
        Check(SetCapabilities(_permitted, _permitted), action);
        Check(prctl(PR_SET_DUMPABLE, 0), action);
    }

    /// <summary>Resolves <c>user[:group]</c> as Docker does. Numeric IDs need no entry in the container's files.</summary>
    public static Account Resolve(string text, string[] extraGroups)
    {
        string[] parts = text.Split(':', 2);
        string name = parts[0].Length > 0 ? parts[0] : "0";
        string[][] groups = ReadDatabase("/etc/group", fields: 4);
        string[]? entry = Array.Find(ReadDatabase("/etc/passwd", fields: 6), fields => fields[0] == name || fields[2] == name);
        uint? wellKnownId = name == "root" ? 0u : null;
        uint user = ParseId(name) ?? ParseId(entry?[2]) ?? wellKnownId ?? throw Unknown("user", name);

        if (user == GuestId)
        {
            throw new GuestException(GuestError.InvalidArgument, $"user {GuestId} is reserved for the guest process. Choose another user");
        }

        // An explicit group replaces the user's memberships.
        bool hasGroup = parts.Length > 1 && parts[1].Length > 0;
        uint group = hasGroup ? FindGroup(parts[1]) : ParseId(entry?[3]) ?? 0;
        var all = new List<uint> { group };
        foreach (string[] fields in hasGroup || entry is null ? [] : groups)
        {
            if (Array.IndexOf(fields[3].Split(','), entry![0]) >= 0 && ParseId(fields[2]) is { } id && !all.Contains(id))
            {
                all.Add(id);
            }
        }

        all.AddRange(Array.ConvertAll(extraGroups, FindGroup));
        return new Account(user, group, [.. all], entry?[5] ?? "/");

        uint FindGroup(string wanted) =>
            ParseId(wanted) ?? ParseId(Array.Find(groups, fields => fields[0] == wanted)?[2]) ?? throw Unknown("group", wanted);
    }

    /// <summary>Calls a function with this user's file permissions, and none of the guest's.</summary>
    public T Run<T>(Func<T> function)
    {
        try
        {
            Check(SetEffective(User == 0 ? _permitted & ~_borrowed : 0), $"switch to user {User}");
            return function();
        }
        finally
        {
            if (SetCapabilities(_permitted, _permitted) < 0 || Guest.SetEffective(_permitted) < 0)
            {
                Environment.FailFast("cannot switch back to the guest's user");
            }
        }
    }

    /// <summary>Makes a forked child this user for good. Returns false on failure, and doesn't allocate.</summary>
    public bool TryBecome()
    {
        for (int capability = 0; capability < 64; capability++)
        {
            if ((_borrowed & (1UL << capability)) != 0 && prctl(PR_CAPBSET_DROP, capability) < 0)
            {
                return false;
            }
        }

        ulong kept = User == 0 ? _permitted & ~_borrowed : 0;
        return SetGroups() >= 0
            && setresgid(Group, Group, Group) >= 0
            && setresuid(User, User, User) >= 0
            && prctl(PR_SET_DUMPABLE, 0) >= 0
            && SetCapabilities(kept, kept) >= 0;
    }

    private static GuestException Unknown(string kind, string name) =>
        new(GuestError.InvalidArgument, $"the container has no {kind} '{name}'. Use a numeric ID");

    private static uint? ParseId(string? text) => uint.TryParse(text, out uint id) && id <= int.MaxValue ? id : null;

    private static string[][] ReadDatabase(string path, int fields)
    {
        const int maxEntries = 10_000;
        string[] lines = Descriptor.ReadText(path, MaxDatabaseBytes).Split('\n', maxEntries);
        return Array.FindAll(Array.ConvertAll(lines, line => line.Split(':', fields + 1)), entry => entry.Length >= fields);
    }

    // This also clears the inheritable set, through which root would regain the borrowed capabilities.
    private static int SetCapabilities(ulong effective, ulong permitted)
    {
        uint* header = stackalloc uint[] { CapabilityVersion, 0 };
        uint* sets = stackalloc uint[] { (uint)effective, (uint)permitted, 0, (uint)(effective >> 32), (uint)(permitted >> 32), 0 };
        return capset(header, sets);
    }

    // These are raw system calls, because libc's versions would also interrupt and change the runtime's finalizer thread.
    private int SetEffective(ulong capabilities)
    {
        nint setGroup = IsArm64 ? 149 : 119;
        nint setUser = IsArm64 ? 147 : 117;
        bool hasFailed = SetGroups() < 0 || syscall(setGroup, -1, (nint)Group, -1) < 0 || syscall(setUser, -1, (nint)User, -1) < 0;
        return hasFailed ? -1 : SetCapabilities(capabilities, _permitted);
    }

    private nint SetGroups()
    {
        fixed (uint* groups = Groups)
        {
            return syscall(IsArm64 ? 159 : 116, Groups.Length, (nint)groups, 0);
        }
    }
}
