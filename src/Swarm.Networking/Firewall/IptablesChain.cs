// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>The desired contents of an iptables chain. <see cref="IptablesClient"/> replaces the entire chain.</summary>
/// <param name="Table"><c>filter</c>, <c>nat</c>, <c>mangle</c> or <c>raw</c>.</param>
/// <param name="Name">The chain name, up to 28 characters. It must start with the client's prefix.</param>
/// <param name="Rules">The rules in order, each without the leading <c>-A CHAIN</c>, for example <c>-d 10.0.0.5/32 -j ACCEPT</c>.</param>
public sealed record IptablesChain(string Table, string Name, IReadOnlyList<string> Rules)
{
    /// <summary>
    /// Gets the built-in chain, such as <c>PREROUTING</c>, that jumps to this chain ahead of its other rules. The default is empty, meaning
    /// no jump. In the filter table, a jump from <c>FORWARD</c> goes behind the operator's rules in <c>DOCKER-USER</c> instead.
    /// </summary>
    public string JumpFrom { get; init; } = "";

    /// <summary>
    /// Gets the jump condition in <c>iptables-save</c> syntax, such as <c>-m addrtype --dst-type LOCAL</c>. The default is empty, which
    /// matches all packets.
    /// </summary>
    public string Match { get; init; } = "";

    /// <summary>Whether the jump is appended to the built-in chain rather than prepended.</summary>
    internal bool IsLast { get; init; }

    /// <summary>Whether the jump stays behind rules that were inserted ahead of it, rather than moving back to the top.</summary>
    internal bool KeepsPosition
    {
        get => field || FollowsDockerUser;
        init;
    }

    internal bool FollowsDockerUser => Table == "filter" && JumpFrom == "FORWARD" && !IsLast;

    internal string Jump => Match.Length > 0 ? $"{JumpFrom} {Match} -j {Name}" : $"{JumpFrom} -j {Name}";
}
