// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>
/// Decides how forwarded packets reach <c>DOCKER-USER</c>, where operators filter container traffic, before our rules accept them. Performs
/// no I/O.
/// </summary>
/// <remarks>
/// Normally, the engine jumps there from <c>FORWARD</c> and our jump comes later. Without the engine's jump, such as before it starts, our
/// chain calls <c>DOCKER-USER</c> itself. Always doing both would count each packet twice against the operator's rate limits.
/// </remarks>
/// <param name="filter">The filter table's chains and rules, as printed by <c>iptables-save</c>.</param>
internal sealed class DockerUserChain(string[] filter)
{
    private const string Name = "DOCKER-USER";
    private const string Accept = "-j ACCEPT";

    /// <summary>The end of a rule that calls the chain.</summary>
    public const string Call = "-j " + Name;

    private readonly string[] _forward = RulesOf(filter, "FORWARD");

    public bool Exists { get; } = filter.Any(static l => l.StartsWith($":{Name} ", StringComparison.Ordinal));

    /// <summary>The zero-based position of the engine's jump in <c>FORWARD</c>, or -1 if there is none.</summary>
    public int JumpIndex => Array.IndexOf(_forward, "-A FORWARD " + Call);

    /// <summary>Gets the rules to install for a chain that <c>FORWARD</c> jumps to.</summary>
    public IEnumerable<string> Guard(IptablesChain chain)
    {
        // A new jump is inserted by position, so it can end up ahead of the engine's if another program inserts a rule at the same time.
        bool isBehindEngine = JumpIndex >= 0 && Array.IndexOf(_forward, "-A " + chain.Jump) > JumpIndex;
        foreach (string rule in chain.Rules)
        {
            if (Exists && !isBehindEngine && rule.EndsWith(Accept, StringComparison.Ordinal))
            {
                yield return rule[..^Accept.Length] + Call;
            }

            yield return rule;
        }
    }

    /// <summary>Checks that packets pass the operator's rules exactly once before a chain with this prefix accepts them.</summary>
    public bool RunsOnceBefore(string prefix)
    {
        for (int i = 0; i < _forward.Length; i++)
        {
            string target = _forward[i].Split(' ')[^1];
            string[] rules = target.StartsWith(prefix, StringComparison.Ordinal) ? RulesOf(filter, target) : [];
            int accepts = rules.Count(static r => r.EndsWith(Accept, StringComparison.Ordinal));
            int calls = rules.Count(static r => r.EndsWith(Call, StringComparison.Ordinal));
            int neededCalls = Exists && JumpIndex < 0 ? accepts : 0;
            if (accepts > 0 && (i < JumpIndex || calls != neededCalls))
            {
                return false;
            }
        }

        return true;
    }

    private static string[] RulesOf(string[] lines, string chain) =>
        [.. lines.Where(l => l.StartsWith($"-A {chain} ", StringComparison.Ordinal))];
}
