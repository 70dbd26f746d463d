// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Denies <c>PTRACE_O_TRACEEXIT</c> with a seccomp filter, which every program inherits.</summary>
/// <remarks>
/// Two processes that trace each other with this option both stop while they exit. They then survive the single <c>SIGKILL</c> that ends a
/// container, and keep it from being removed.
/// </remarks>
internal static unsafe class SyscallFilter
{
    private const ushort Load = 0x20;
    private const ushort IfEqual = 0x15;
    private const ushort IfAnyBit = 0x45;
    private const ushort Return = 0x06;

    // Offsets in struct seccomp_data.
    private const uint Number = 0;
    private const uint Architecture = 4;
    private const uint Request = 16;
    private const uint Options = 40;

    /// <summary>Has no effect without no-new-privileges, which only trusted code runs without.</summary>
    public static void Install()
    {
        const int setSeccomp = 22;
        const int filterMode = 2;
        const uint ptraceOfX32 = 0x40000000 + 521;
        const uint ptraceOf32Bit = 26;
        const uint oldSetOptions = 21;
        const uint setOptions = 0x4200;
        const uint seize = 0x4206;
        const uint traceExit = 0x40;
        const uint fail = 0x00050000;
        const uint allow = 0x7FFF0000;
        uint native = IsArm64 ? 0xC00000B7 : 0xC000003E;
        uint ptrace = IsArm64 ? 117u : 101u;

        Instruction[] filter =
        [
            new(Load, Architecture),
            new(IfEqual, native, Else: 3),
            new(Load, Number),
            new(IfEqual, ptrace, Then: 3),
            new(IfEqual, ptraceOfX32, Then: 2, Else: 9),
            new(Load, Number),
            new(IfEqual, ptraceOf32Bit, Else: 7),
            // The call is ptrace.
            new(Load, Request),
            new(IfEqual, oldSetOptions, Then: 2),
            new(IfEqual, setOptions, Then: 1),
            new(IfEqual, seize, Else: 3),
            new(Load, Options),
            new(IfAnyBit, traceExit, Else: 1),
            new(Return, fail | EPERM),
            new(Return, allow),
        ];
        fixed (Instruction* instructions = filter)
        {
            nint* program = stackalloc nint[] { filter.Length, (nint)instructions };
            _ = prctl(setSeccomp, filterMode, (nint)program);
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
