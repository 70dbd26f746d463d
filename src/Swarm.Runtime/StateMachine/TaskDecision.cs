// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Runtime.Internal;

/// <summary>A decision of <see cref="TaskStateMachine"/>: the state to report, and the next operation.</summary>
/// <param name="State">The new observed state. It is never lower than the previous state.</param>
/// <param name="Message">The message to report with the state.</param>
/// <param name="Error">The error to report with the state. Empty if there is no error.</param>
/// <param name="Operation">The next operation.</param>
/// <param name="Delay">The delay before <paramref name="Operation"/>. It is not zero if the operation is repeated after a temporary error
/// or a cancellation.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TaskDecision(
    TaskState State,
    string Message,
    string Error,
    TaskOperation Operation,
    TimeSpan Delay = default
);
