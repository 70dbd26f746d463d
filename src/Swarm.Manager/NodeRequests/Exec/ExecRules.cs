// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Checks the requests of clients that want to start a program in a task.</summary>
internal static class ExecRules
{
    // Linux accepts 128 KiB for each argument, and usually 2 MiB for all of them.
    private const int MaxTextBytes = 256 * 1024;
    private const uint MaxTerminalSize = ushort.MaxValue;

    /// <summary>Checks a request, and finds its task.</summary>
    /// <returns>The running task.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/>: the request is not valid. <see cref="SwarmErrorCode.NotFound"/>: the task does not
    /// exist. <see cref="SwarmErrorCode.FailedPrecondition"/>: the task does not run.
    /// </exception>
    public static ClusterTask Check(ExecStart start, IStoreReader state)
    {
        Require(start.Command is [{ Length: > 0 }, ..], "name a program to start in the task, for example 'sh'");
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
        ClusterTask task = state.Get<ClusterTask>(start.TaskId)
            ?? throw new SwarmException(SwarmErrorCode.NotFound, $"task {start.TaskId} not found");
        return task.ObservedState() == TaskState.Running
            ? task
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task {ObjectNaming.GetName(task)} is not running. Its state is {task.ObservedState().ToString().ToUpperInvariant()}"
            );
    }

    /// <summary>Gets the name of a node for error messages.</summary>
    public static string GetNodeName(IStoreReader state, string nodeId) =>
        state.Get<Node>(nodeId)?.Description?.Hostname is { Length: > 0 } hostname ? $"{hostname} ({nodeId})" : nodeId;

    private static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }
}
