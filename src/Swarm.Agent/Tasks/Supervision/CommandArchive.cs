// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tasks;

/// <summary>
/// The form in which a sandbox's commands are kept in a snapshot. Each is a record, and then the frames that a reader of its output would
/// get. An evicted command has no frames. Runs only in the agent's mailbox.
/// </summary>
/// <remarks>Users can import snapshots, so the content is not trusted.</remarks>
internal sealed class CommandArchive(Stream stream, CancellationToken cancellationToken)
{
    private const int MaxMessageBytes = 64 * 1024;
    private const int KeyLength = 32;

    public Task WriteEvictedAsync(string key) =>
        WriteAsync(
            new ProgramRecord { Key = key }
                .Encode()
                .ToByteArray()
        );

    /// <param name="isFinished">Whether the snapshot has all of the command's effects. If not, it counts as lost.</param>
    public async Task WriteAsync(ProgramOutput command, bool isFinished)
    {
        Task writing = WriteAsync(command.Record.CopyRequest().Encode().ToByteArray());
        if (isFinished)
        {
            // Starting to read at once keeps the output from being evicted.
            await command.SendAsync(new OutputPosition(), WriteFrameAsync, cancellationToken);
            return;
        }

        TaskExit exit = TaskExits.Create(Outcome.NodeLost, "the command had not finished when the snapshot was taken");
        exit.OutputTruncated = exit.ErrorTruncated = true;
        await WriteFrameAsync(new TaskFrame { Exit = exit });

        async Task WriteFrameAsync(TaskFrame frame)
        {
            frame.Exit?.Message = UntrustedText.Truncate(frame.Exit.Message, MaxMessageBytes / 8);
            await writing;
            await WriteAsync(frame.ToByteArray());
        }
    }

    /// <summary>Reads the next command's record, or null at the end.</summary>
    public async Task<ProgramRecord?> ReadRecordAsync()
    {
        if (await ReadAsync() is not { } data)
        {
            return null;
        }

        ProgramRecord record = ProgramRecord.Decode(UnsafeByteOperations.UnsafeWrap(data)).CopyRequest();
        Require(record.Key.Length == KeyLength && record.Key.All(char.IsAsciiHexDigitLower));
        return record;
    }

    /// <summary>Reads the frames that follow a record, and makes the output durable.</summary>
    public async Task ReadResultAsync(ProgramOutput command)
    {
        while (true)
        {
            byte[]? data = await ReadAsync();
            Require(data is not null);
            TaskFrame frame = TaskFrame.Parser.ParseFrom(data);
            if (frame.Exit is { } exit)
            {
                TaskExit original = exit.Clone();
                await command.SealAsync(exit, mayHaveRun: false);
                exit.OutputTruncated |= original.OutputTruncated;
                exit.ErrorTruncated |= original.ErrorTruncated;
                return;
            }

            await command.AppendAsync(
                frame.HasErrorData
                    ? new ExecChunk(LogStream.Stderr, frame.ErrorData.Memory)
                    : new ExecChunk(LogStream.Stdout, frame.Data.Memory)
            );
        }
    }

    public static void Require(bool isValid) => SwarmException.Require(isValid, "the snapshot's list of commands is not valid");

    private async Task WriteAsync(byte[] message)
    {
        byte[] length = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, message.Length);
        await stream.WriteAsync(length, cancellationToken);
        await stream.WriteAsync(message, cancellationToken);
    }

    private async Task<byte[]?> ReadAsync()
    {
        byte[] header = new byte[sizeof(int)];
        int count = await FillAsync(header);
        if (count == 0)
        {
            return null;
        }

        int length = BinaryPrimitives.ReadInt32LittleEndian(header);
        Require(count == header.Length && length is > 0 and <= MaxMessageBytes);
        byte[] message = new byte[length];
        Require(await FillAsync(message) == length);
        return message;
    }

    // ReadExactlyAsync would resume outside the mailbox.
    private async Task<int> FillAsync(byte[] buffer)
    {
        int filled = 0;
        while (filled < buffer.Length && await stream.ReadAsync(buffer.AsMemory(filled), cancellationToken) is > 0 and int count)
        {
            filled += count;
        }

        return filled;
    }
}
