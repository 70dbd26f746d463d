// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

/// <summary>Decides about each transmission with a function of the test. Default: delivers everything at once.</summary>
internal sealed class TestPolicy : ILinkPolicy
{
    public Func<string, string, LinkDecision>? Decision { get; set; }

    public LinkDecision Decide(string from, string to, int size) => Decision?.Invoke(from, to) ?? LinkDecision.Deliver();
}
