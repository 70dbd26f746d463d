// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Kind = Swarm.Api.Ext.TaskRequest.OperationOneofCase;

namespace Swarm.Manager;

/// <summary>Validates clients' operations on tasks.</summary>
internal static class TaskRequestRules
{
    // Linux accepts 128 KiB for each argument, and usually 2 MiB for all of them.
    private const int MaxTextBytes = 256 * 1024;
    private const uint MaxTerminalSize = ushort.MaxValue;
    private const int MaxIdLength = 256;
    private const int MaxHashBytes = 64;

    /// <summary>Validates a request.</summary>
    /// <exception cref="SwarmException">The request is invalid (InvalidArgument).</exception>
    public static void Check(TaskRequest request)
    {
        Require(request.OperationCase != Kind.None, "the first frame must be a request for an operation that this manager supports");

        // The Images and Usage services authorize these. Access to one task must not grant access to its whole node.
        Require(
            request.OperationCase is not (Kind.Images or Kind.MeasureUsage or Kind.Data),
            $"{request.OperationCase} is not an operation on a task"
        );
        CheckId(request.TaskId, "task");
        switch (request.OperationCase)
        {
            case Kind.Exec:
                CheckProgram(request.Exec);
                break;
            case Kind.StartCommand:
                CheckCommand(request.StartCommand);
                break;
            case Kind.ReadOutput:
                Require(request.ReadOutput is { OutputOffset: >= 0, ErrorOffset: >= 0 }, "output offsets cannot be negative");
                if (request.ReadOutput.CommandId.Length > 0)
                {
                    CheckId(request.ReadOutput.CommandId, "command");
                }

                break;
            case Kind.CancelCommand:
                CheckId(request.CancelCommand, "command");
                break;
            case Kind.Download:
                TaskChannel.CheckPath(request.Download);
                break;
            case Kind.ListFiles:
                TaskChannel.CheckPath(request.ListFiles.Path);
                Require(request.ListFiles.Depth >= 0, "the depth of a listing cannot be negative");
                break;
            case Kind.MoveFile:
                TaskChannel.CheckPath(request.MoveFile.Path);
                TaskChannel.CheckPath(request.MoveFile.NewPath);
                break;
            case Kind.DeleteFile:
                TaskChannel.CheckPath(request.DeleteFile.Path);
                break;
            case Kind.Control:
                Require(request.Control.CommandId.Length <= MaxIdLength, $"a command ID cannot exceed {MaxIdLength} characters");
                Require(
                    request.Control.TerminalSize is not { } size || (size.Rows <= MaxTerminalSize && size.Columns <= MaxTerminalSize),
                    "the terminal is too large"
                );
                break;
            case Kind.Connect:
                Require(request.Connect is > 0 and <= ushort.MaxValue, $"port {request.Connect} is not between 1 and 65535");
                break;
            default:
                break;
        }

        Require(request.CalculateSize() <= 2 * MaxTextBytes, $"the request exceeds {2 * MaxTextBytes / 1024} KiB");
    }

    private static void CheckId(string id, string kind) =>
        Require(UntrustedText.IsPrintable(id, MaxIdLength), $"a {kind} ID must have 1 to {MaxIdLength} printable characters");

    private static void CheckCommand(CommandStart command)
    {
        CheckId(command.Id, "command");
        CheckProgram(command.Program ?? new ExecStart());
        double seconds = command.Timeout is { } timeout ? timeout.Seconds + (timeout.Nanos / 1e9) : 0;
        Require(seconds > 0 && seconds <= TaskSettings.MaxTimeout.TotalSeconds, "a command's timeout must be positive and at most 30 days");
        Require(command.MaxOutputBytes is >= 0 and <= TaskSettings.MaxOutputBytes, "a command's output limit must be between 0 and 1 GiB");
        Require(command.InputHash.Length <= MaxHashBytes, $"a command's input hash cannot exceed {MaxHashBytes} bytes");
    }

    private static void CheckProgram(ExecStart start)
    {
        Require(start.Command.Count > 0 && start.Command[0].Length > 0, "specify a program to start in the task, for example 'sh'");
        string[] texts = [.. start.Command, .. start.Env, start.Dir, start.User];
        Require(
            !texts.Any(static t => t.Contains('\0')),
            "the command, its environment, directory and user cannot contain a NUL character"
        );
        Require(
            texts.Sum(Encoding.UTF8.GetByteCount) <= MaxTextBytes,
            $"the command and its environment are too long: the maximum is {MaxTextBytes / 1024} KiB"
        );
        Require(start.Env.All(static e => e.IndexOf('=') > 0), "environment variables must have the form NAME=VALUE");
        Require(
            start.TerminalSize is not { } size || (size.Rows <= MaxTerminalSize && size.Columns <= MaxTerminalSize),
            $"a terminal can have at most {MaxTerminalSize} rows and columns"
        );
    }

    private static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }
}
