// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Options for <see cref="ManagerMembership"/>.</summary>
public sealed class ManagerMembershipOptions
{
    /// <summary>The maximum time to reach a new manager at its address. Must be greater than zero. Default: 5 s, as in SwarmKit.</summary>
    public TimeSpan CallBackTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>The maximum time for a membership change to complete. Must be greater than zero. Default: 30 s.</summary>
    public TimeSpan ChangeTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The interval between two updates of the manager status list. Must be greater than zero. Default: 1 s.</summary>
    public TimeSpan MemberCheckInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is not greater than zero. The message names the option.</exception>
    public void Validate()
    {
        OptionCheck.Positive(CallBackTimeout, nameof(CallBackTimeout));
        OptionCheck.Positive(ChangeTimeout, nameof(ChangeTimeout));
        OptionCheck.Positive(MemberCheckInterval, nameof(MemberCheckInterval));
    }
}
