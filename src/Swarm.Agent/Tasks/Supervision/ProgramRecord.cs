// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tasks;

/// <summary>The persisted state of a task's main program, or of one of its commands.</summary>
internal sealed class ProgramRecord
{
    /// <summary>Prefixes the program's blob names. For a command, it is a hash of the ID.</summary>
    public string Key { get; init; } = "main";

    /// <summary>A hash of the command's request. Empty in the record of an evicted command.</summary>
    public string Fingerprint { get; init; } = "";

    public TimeSpan? Timeout { get; init; }

    public long MaxOutput { get; init; }

    public string ExecutorId { get; set; } = "";

    public StartTime? Started { get; set; }

    /// <summary>Why the agent decided to kill the program.</summary>
    public Outcome? KillReason { get; set; }

    public TaskExit? Exit { get; set; }

    /// <summary>The standard input, until the program has exited.</summary>
    public StoredBytes Input { get; set; } = StoredBytes.Empty;

    /// <summary>Whether a command's standard input stays open for clients.</summary>
    public bool HasOpenInput { get; init; }

    /// <summary>A command's ID, as its caller chose it.</summary>
    public string CommandId { get; init; } = "";

    /// <summary>The start of a command's program and arguments, for listings.</summary>
    public string CommandLine { get; init; } = "";

    public StoredBytes Output { get; set; } = StoredBytes.Empty;

    public StoredBytes Error { get; set; } = StoredBytes.Empty;

    // Keeps the later fields in place, so that a node can read what the previous version stored.
    private int Unused { get; init; }

    public static ProgramRecord Decode(ByteString data)
    {
        using var input = new CodedInputStream(data.ToByteArray());
        return new ProgramRecord
        {
            Key = input.ReadString(),
            Fingerprint = input.ReadString(),
            Timeout = input.ReadInt64() is > 0 and long ticks ? TimeSpan.FromTicks(ticks) : null,
            MaxOutput = input.ReadInt64(),
            ExecutorId = input.ReadString(),
            Started = input.ReadBool() ? new StartTime(input.ReadString(), input.ReadInt64(), input.ReadInt64()) : null,
            KillReason = input.ReadEnum() is > 0 and int reason ? (Outcome)reason : null,
            Exit = input.ReadBool() ? TaskExit.Parser.ParseFrom(input.ReadBytes()) : null,
            Input = new StoredBytes(input.ReadInt64(), input.ReadBytes()),
            Output = new StoredBytes(input.ReadInt64(), input.ReadBytes()),
            Error = new StoredBytes(input.ReadInt64(), input.ReadBytes()),
            Unused = input.ReadEnum(),
            HasOpenInput = !input.IsAtEnd && input.ReadBool(),
            CommandId = input.IsAtEnd ? "" : input.ReadString(),
            CommandLine = input.IsAtEnd ? "" : input.ReadString(),
        };
    }

    /// <summary>Copies what identifies a command, without anything that has happened to it.</summary>
    public ProgramRecord CopyRequest() =>
        new()
        {
            Key = Key,
            Fingerprint = Fingerprint,
            Timeout = Timeout,
            MaxOutput = MaxOutput,
            HasOpenInput = HasOpenInput,
            CommandId = CommandId,
            CommandLine = CommandLine,
        };

    /// <summary>Serializes the record as untagged Protobuf values, so new fields must go last.</summary>
    public ByteString Encode()
    {
        using var buffer = new MemoryStream();
        using var output = new CodedOutputStream(buffer, bufferSize: 256);
        output.WriteString(Key);
        output.WriteString(Fingerprint);
        output.WriteInt64(Timeout?.Ticks ?? 0);
        output.WriteInt64(MaxOutput);
        output.WriteString(ExecutorId);
        output.WriteBool(Started is not null);
        if (Started is not null)
        {
            output.WriteString(Started.BootId);
            output.WriteInt64(Started.Timestamp);
            output.WriteInt64(Started.UtcTicks);
        }

        output.WriteEnum((int)KillReason.GetValueOrDefault());
        output.WriteBool(Exit is not null);
        if (Exit is not null)
        {
            output.WriteMessage(Exit);
        }

        foreach (StoredBytes bytes in (StoredBytes[])[Input, Output, Error])
        {
            output.WriteInt64(bytes.BlobLength);
            output.WriteBytes(bytes.Tail);
        }

        output.WriteEnum(Unused);
        output.WriteBool(HasOpenInput);
        output.WriteString(CommandId);
        output.WriteString(CommandLine);
        output.Flush();
        return UnsafeByteOperations.UnsafeWrap(buffer.ToArray());
    }
}

/// <summary>The first bytes of a blob, followed by inline bytes. Small content is all inline, and costs no file and no fsync.</summary>
internal sealed record StoredBytes(long BlobLength, ByteString Tail)
{
    public const int MaxInlineBytes = 4096;

    public static StoredBytes Empty { get; } = new(0, ByteString.Empty);
}
