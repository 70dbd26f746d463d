// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Runtime;

/// <summary>A controller that can start additional programs inside its running task.</summary>
public interface ITaskExecSource
{
    /// <summary>
    /// Starts a program that shares the task's permissions, limits, files and networks. The program cannot outlive the task.
    /// </summary>
    /// <param name="start">The program to start. Do not modify it.</param>
    /// <param name="cancellationToken">Cancels the start, leaving nothing running.</param>
    /// <returns>The running program, which the caller must dispose.</returns>
    /// <exception cref="TaskControllerException">The task is not running, or the program could not be started.</exception>
    Task<ITaskExec> StartExecAsync(ExecStart start, CancellationToken cancellationToken = default);
}
