// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>The packet filter rejected rules, or its tool could not run. Nothing was changed.</summary>
public sealed class FirewallException : IOException
{
    /// <summary>Creates an exception.</summary>
    /// <param name="message">What failed, with the output of the tool.</param>
    /// <param name="innerException">The reason why the tool could not start. Null if it started.</param>
    public FirewallException(string message, Exception? innerException = null)
        : base(message, innerException) { }

    /// <summary>Gets whether the tool could not start, usually because it is not installed. False if it has rejected the rules.</summary>
    public bool IsToolMissing { get; init; }
}
