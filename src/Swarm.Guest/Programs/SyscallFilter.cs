// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Installs the seccomp filters that every program inherits.</summary>
/// <remarks>They have no effect without no-new-privileges, which only trusted code runs without.</remarks>
internal static unsafe class SyscallFilter
{
    private const ushort Load = 0x20;
    private const ushort IfEqual = 0x15;
    private const ushort IfGreater = 0x25;
    private const ushort IfAnyBit = 0x45;
    private const ushort And = 0x54;
    private const ushort Return = 0x06;

    private const uint Fail = 0x00050000;
    private const uint Notify = 0x7FC00000;
    private const uint Allow = 0x7FFF0000;

    // Offsets in struct seccomp_data.
    private const uint Number = 0;
    private const uint Architecture = 4;

    private const uint X32 = 0x40000000;

    /// <summary>Gets the fifth argument that lets the guest's own <c>fallocate</c> pass. Programs can't read a filter.</summary>
    public static nint Password { get; } = CreatePassword();

    private static uint Native => IsArm64 ? 0xC00000B7 : 0xC000003E;

    /// <summary>
    /// Denies <c>PTRACE_O_TRACEEXIT</c>. Two processes that trace each other with this option both stop while they exit. They then survive
    /// the single <c>SIGKILL</c> that ends a container, and keep it from being removed.
    /// </summary>
    public static void DenyExitTracing()
    {
        const uint oldSetOptions = 21;
        const uint setOptions = 0x4200;
        const uint seize = 0x4206;
        const uint traceExit = 0x40;
        Instruction[] rule =
        [
            new(Load, Argument(0)),
            new(IfEqual, oldSetOptions, Then: 2),
            new(IfEqual, setOptions, Then: 1),
            new(IfEqual, seize, Else: 3),
            new(Load, Argument(3)),
            new(IfAnyBit, traceExit, Else: 1),
            new(Return, Fail | EPERM),
            new(Return, Allow),
        ];
        _ = Install([.. OnNative(IsArm64 ? 117u : 101u, rule), .. OnNative(X32 + 521, rule), .. On32Bit(26, rule)]);
    }

    /// <summary>Makes <c>fallocate</c> wait for the guest's answer, and denies the other ways to take disk space without writing.</summary>
    /// <returns>The descriptor that delivers the calls, or null if the kernel has no such feature.</returns>
    public static Descriptor? InterceptAllocations()
    {
        const int newListener = 8;
        const uint maxUnaskedBytes = 16 << 20;
        if (Install(FilterAllocations([new(Return, Notify)]), newListener) is >= 0 and int listener)
        {
            return new Descriptor(listener);
        }

        Instruction[] allowSmall =
        [
            new(Load, Argument(3) + 4),
            new(IfEqual, 0, Else: 2),
            new(Load, Argument(3)),
            new(IfGreater, maxUnaskedBytes, Else: 1),
            new(Return, Fail | EOPNOTSUPP),
            new(Return, Allow),
        ];
        _ = Install(FilterAllocations(allowSmall));
        return null;
    }

    private static Instruction[] FilterAllocations(Instruction[] decide)
    {
        const uint punchOrCollapse = 0x02 | 0x08;
        const uint createRing = 425;
        Instruction[] unsupported = [new(Return, Fail | EOPNOTSUPP)];
        Instruction[] missing = [new(Return, Fail | ENOSYS)];
        Instruction[] fallocate =
        [
            new(Load, Argument(1)),
            new(IfAnyBit, punchOrCollapse, Then: 4),
            new(Load, Argument(4)),
            new(IfEqual, (uint)Password, Else: 3),
            new(Load, Argument(4) + 4),
            new(IfEqual, (uint)((long)Password >> 32), Else: 1),
            new(Return, Allow),
            .. decide,
        ];

        // FS_IOC_RESVSP, FS_IOC_RESVSP64 and FS_IOC_ZERO_RANGE, which are older names for fallocate.
        Instruction[] ioctl =
        [
            new(Load, Argument(1)),
            new(And, 0xFFFF),
            new(IfEqual, 0x5828, Then: 2),
            new(IfEqual, 0x582A, Then: 1),
            new(IfEqual, 0x5839, Else: 1),
            new(Return, Fail | EOPNOTSUPP),
            new(Return, Allow),
        ];

        // No filter sees the operations of an io_uring. Current engines deny it too.
        return
        [
            .. OnNative((uint)FallocateNumber, fallocate),
            .. OnNative(X32 + 285, unsupported),
            .. On32Bit(IsArm64 ? 352u : 324u, unsupported),
            .. OnNative(IsArm64 ? 29u : 16u, ioctl),
            .. OnNative(X32 + 514, ioctl),
            .. On32Bit(54, ioctl),
            .. OnNative(createRing, missing),
            .. OnNative(X32 + createRing, missing),
            .. On32Bit(createRing, missing),
        ];
    }

    // The offset of an argument's lower half.
    private static uint Argument(uint index) => 16 + (8 * index);

    private static Instruction[] OnNative(uint call, Instruction[] rule) =>
        [new(Load, Architecture), new(IfEqual, Native, Else: (byte)(rule.Length + 2)), .. OnCall(call, rule)];

    private static Instruction[] On32Bit(uint call, Instruction[] rule) =>
        [new(Load, Architecture), new(IfEqual, Native, Then: (byte)(rule.Length + 2)), .. OnCall(call, rule)];

    private static Instruction[] OnCall(uint call, Instruction[] rule) =>
        [new(Load, Number), new(IfEqual, call, Else: (byte)rule.Length), .. rule];

    private static nint CreatePassword()
    {
        nint password = 0;
        _ = getrandom(&password, sizeof(nint), 0);
        return password;
    }

    private static int Install(Instruction[] rules, int flags = 0)
    {
        const int setFilter = 1;
        Instruction[] filter = [.. rules, new(Return, Allow)];
        fixed (Instruction* instructions = filter)
        {
            nint* program = stackalloc nint[] { filter.Length, (nint)instructions };
            return (int)syscall(IsArm64 ? 277 : 317, setFilter, flags, (nint)program);
        }
    }

    // A classic BPF instruction. Then and Else are the numbers of instructions to skip.
    [StructLayout(LayoutKind.Explicit)]
    private readonly record struct Instruction(
        [field: FieldOffset(0)] ushort Code,
        [field: FieldOffset(4)] uint Value,
        [field: FieldOffset(2)] byte Then = 0,
        [field: FieldOffset(3)] byte Else = 0
    );
}
