// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for <see cref="NetworkDoctor"/>.</summary>
public sealed class NetworkDoctorOptions
{
    /// <summary>Gets the names of the networks to check.</summary>
    /// <value>Default: empty, which means all networks that a running task uses, up to <see cref="MaxNetworks"/>.</value>
    public IList<string> Networks { get; } = [];

    /// <summary>Gets or sets the maximum number of networks in one check. The task of the check joins all of them on each node.</summary>
    /// <value>Default: 32. Range: 1 to 256.</value>
    public int MaxNetworks { get; set; } = 32;

    /// <summary>Gets or sets how long the check waits for the nodes.</summary>
    /// <value>Default: 2 minutes. Must be greater than 0.</value>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message contains its name.</exception>
    public void Validate()
    {
        if (MaxNetworks is < 1 or > 256)
        {
            throw new ArgumentException($"{nameof(MaxNetworks)} must be from 1 to 256, not {MaxNetworks}.");
        }

        if (Timeout <= TimeSpan.Zero)
        {
            throw new ArgumentException($"{nameof(Timeout)} must be greater than 0, not {Timeout}.");
        }
    }
}
