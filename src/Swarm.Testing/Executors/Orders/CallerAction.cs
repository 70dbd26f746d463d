// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Testing;

/// <summary>The actions of the caller of a controller.</summary>
internal enum CallerAction
{
    Update,
    Prepare,
    Start,
    Wait,
    Shutdown,
    Terminate,
    Remove,

    /// <summary>Close the controller, check that it is closed, and continue with a new one.</summary>
    Close,

    /// <summary>Simulate a crash and a restart of the agent.</summary>
    Crash,
}
