// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>
/// The exception that is thrown when the firewall rejects rules or its command-line tool cannot be run. The rejected change is not applied.
/// </summary>
public sealed class FirewallException : IOException
{
    /// <summary>Creates an exception.</summary>
    /// <param name="message">A description of the failure, including the tool's output.</param>
    /// <param name="innerException">The exception that prevented the tool from starting, if any.</param>
    public FirewallException(string message, Exception? innerException = null)
        : base(message, innerException) { }

    /// <summary>Gets whether the tool failed to start, usually because it is not installed, as opposed to rejecting the rules.</summary>
    public bool IsToolMissing { get; init; }
}
