// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>The constants that a node and its guests share. README.md describes the protocol.</summary>
internal static class GuestProtocol
{
    /// <summary>Changes only if an older peer would misunderstand a message. Adding operations or trailing fields is compatible.</summary>
    public const int Version = 1;

    public const string Directory = "/.swarm";
    public const string Executable = Directory + "/guest";

    /// <summary>The argument of a helper that lends its standard streams to a guest whose own input has been closed.</summary>
    public const string Lend = "lend";

    /// <summary>The ID of a task's main program.</summary>
    public const string Main = "";

    /// <summary>The signal number that stands for the task's own stop signal.</summary>
    public const int StopSignal = -1;

    /// <summary>The loopback port on which programs reach the node's proxy. It is below the ephemeral range, and no common server uses it.</summary>
    public const int ProxyPort = 19128;

    public const int MaxDataBytes = 32 * 1024;
    public const int MaxRequestBytes = 512 * 1024;

    /// <summary>The credit that a frame costs in addition to its payload, so that tiny frames cannot fill a receiver's memory.</summary>
    public const int FrameCost = 64;

    /// <summary>The guest's exit code if its lease expired after the main program had timed out.</summary>
    public const int ExitedAfterTimeout = 124;

    /// <summary>The guest's exit code if its lease expired for any other reason.</summary>
    public const int ExitedAfterLease = 123;

    /// <summary>The guest's exit code if its working process was killed or has crashed.</summary>
    public const int ExitedAfterKill = 122;

    /// <summary>The guest's exit code if its working process was blocked or stopped for at least 30 seconds.</summary>
    public const int ExitedAfterSilence = 121;

    /// <summary>Gets the initial credit in each direction. A sender may overdraw it by one frame.</summary>
    public static int GetWindow(Operation operation) =>
        operation switch
        {
            >= Operation.Capture and <= Operation.Freeze => 2 * 1024 * 1024,
            Operation.ReadFiles or Operation.WriteFiles => 512 * 1024,
            Operation.ReadOutput or Operation.ReadLog => 128 * 1024,
            Operation.Connect or Operation.Accept => 64 * 1024,
            _ => 0,
        };
}

internal enum FrameKind : byte
{
    /// <summary>Starts a session, which cancels every operation of the previous one. The guest answers with its state.</summary>
    Hello = 1,

    /// <summary>The guest has ended the session, because a frame was lost.</summary>
    Reset,

    /// <summary>Starts an operation. The payload is its <see cref="Operation"/>, followed by the arguments.</summary>
    Open,
    Cancel,
    Credit,
    Accepted,
    Data,
    ErrorData,
    File,
    End,

    /// <summary>An operation's last frame if it succeeded.</summary>
    Result,

    /// <summary>An operation's last frame if it failed. The payload is a <see cref="GuestError"/>, followed by a UTF-8 message.</summary>
    Error,

    /// <summary>A part of an index of files.</summary>
    Index,
}

internal enum Operation : byte
{
    Configure = 1,
    Renew,
    Wait,
    Stop,
    Start,
    Find,
    ReadOutput,
    WriteInput,
    CloseInput,
    Signal,
    Resize,
    Kill,
    Release,
    ReadLog,
    Connect,
    WriteFiles,
    ReadFiles,
    Move,
    Delete,
    MeasureDisk,
    Accept = 30,
    Sync = 40,
    Evict = 50,
    AskToStop,
    WriteSecret,
    Capture = 60,
    Restore,
    IndexFiles,
    MeasureFiles,
    FindOverlay,
    Freeze,
    MeasureRoom,
}

internal enum GuestError : byte
{
    FailedPrecondition = 1,
    InvalidArgument,
    NotFound,
    PermissionDenied,
    ResourceExhausted,
    Aborted,
    Unimplemented,
}

internal enum EntryKind : byte
{
    File,
    Directory,
    Other,
}
