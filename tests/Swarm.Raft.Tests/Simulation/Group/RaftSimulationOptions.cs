// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>Options for a <see cref="RaftSimulation"/>. The seed decides everything that is not set here.</summary>
public sealed class RaftSimulationOptions
{
    /// <summary>Gets or sets the seed, which decides all random choices: any number, 0 by default.</summary>
    public ulong Seed { get; set; }

    /// <summary>
    /// Gets or sets the simulated time with faults and clients: 60 s by default, more than zero. After this time, all faults end.
    /// </summary>
    public TimeSpan Duration { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Gets or sets the number of members at the start: 1 to 7. With 0 (the default), the seed selects 3 to 5.</summary>
    public int Members { get; set; }

    /// <summary>
    /// Gets or sets the number of members that behave like SwarmKit managers: 0 by default. With at least one of them, all members use a
    /// tick interval of one second.
    /// </summary>
    internal int SwarmKitMembers { get; set; }

    /// <summary>Gets or sets whether there are faults. True by default.</summary>
    public bool Faults { get; set; } = true;

    /// <summary>
    /// Gets or sets whether members lose their directories and return with empty ones. Then all members start by the rules of
    /// <c>AddRaftGroup</c>. At any time, at most a minority has lost its directory. False by default.
    /// </summary>
    public bool LostDirectories { get; set; }

    /// <summary>
    /// Gets or sets whether a majority loses its directories at the end. Then the group must stop and report this. Requires
    /// <see cref="LostDirectories"/>. False by default.
    /// </summary>
    internal bool LostMajority { get; set; }

    /// <summary>Gets or sets whether leaders also get entries and checks that can wait for the next heartbeat. False by default.</summary>
    internal bool DelayedRequests { get; set; }

    /// <summary>Gets or sets the average time between two operations of a client.</summary>
    internal TimeSpan ThinkTime { get; set; } = TimeSpan.FromMilliseconds(400);

    /// <summary>
    /// Gets or sets an object that adds errors to the members, to test whether the simulation detects them. Null by default.
    /// </summary>
    internal IRaftSimulationWrapper? Wrapper { get; set; }

    /// <summary>Gets or sets a function that receives a line of text for each event. Null by default.</summary>
    public Action<string>? Trace { get; set; }

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message contains its name.</exception>
    internal void Validate()
    {
        Check(Duration > TimeSpan.Zero, nameof(Duration), "must be more than zero");
        Check(Members is >= 0 and <= 7, nameof(Members), "must be from 0 to 7");
        Check(
            SwarmKitMembers >= 0 && SwarmKitMembers <= (Members == 0 ? 3 : Members),
            nameof(SwarmKitMembers),
            "must not be more than the number of members"
        );
        Check(!LostDirectories || SwarmKitMembers == 0, nameof(LostDirectories), "is not possible with SwarmKit members");
        Check(!LostMajority || LostDirectories, nameof(LostMajority), $"requires {nameof(LostDirectories)}");
    }

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(RaftSimulationOptions)}.{name} {rule}.");
        }
    }
}
