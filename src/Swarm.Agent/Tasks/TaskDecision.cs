// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Agent.Tasks;

/// <summary>The output of <see cref="TaskStateMachine"/>: the state to report and the operation to run next.</summary>
/// <param name="State">The new observed state, which never moves backward.</param>
/// <param name="Message">The message to report with the state.</param>
/// <param name="Error">The error to report with the state, or an empty string.</param>
/// <param name="Operation">The next operation.</param>
/// <param name="Delay">
/// How long to wait before <paramref name="Operation"/>. Nonzero when retrying after a temporary error or cancellation.
/// </param>
internal readonly record struct TaskDecision(
    TaskState State,
    string Message,
    string Error,
    TaskOperation Operation,
    TimeSpan Delay = default
);
