// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Swarm.Tests;

/// <summary>
/// Tracks what the shop processes actually did by parsing their output. Times are <see cref="Stopwatch"/> timestamps. This type is
/// thread-safe.
/// </summary>
internal sealed class ShopJournal
{
    private const int MaxLastLines = 60;

    private readonly Lock _gate = new();
    private readonly List<Term> _terms = [];
    private readonly Dictionary<(int Host, long Token), Term> _running = [];
    private readonly HashSet<int> _mailed = [];
    private readonly Dictionary<string, bool> _isBillingComplete = [];
    private readonly Queue<string> _lastLines = new();
    private int _duplicateMails;

    public int Starts => Read(() => _terms.Count);

    public int DuplicateMails => Read(() => _duplicateMails);

    public int Billings => Read(() => _isBillingComplete.Count);

    /// <summary>Gets the number of billing runs that are unfinished or finished with charges missing.</summary>
    public int IncompleteBillings => Read(() => _isBillingComplete.Values.Count(static isComplete => !isComplete));

    public string LastLines => Read(() => string.Join('\n', _lastLines));

    public int CountTenants(int host) => Read(() => _running.Keys.Count(key => key.Host == host));

    public int CountLost(IEnumerable<int> orders) => Read(() => orders.Count(order => !_mailed.Contains(order)));

    /// <summary>Counts how often a tenant's owner started before the previous owner, in fencing token order, had stopped.</summary>
    public int CountOverlaps() => Read(() => GetSuccessions().Count(static pair => pair.Next.Start < pair.Previous.End));

    /// <summary>Gets the longest time a tenant had no owner, among handoffs completed since the given timestamp.</summary>
    public TimeSpan GetLongestGap(long since) =>
        Read(() =>
            GetSuccessions()
                .Where(pair => pair.Next.Start >= since)
                .Select(static pair => Stopwatch.GetElapsedTime(pair.Previous.End, pair.Next.Start))
                .DefaultIfEmpty()
                .Max()
        );

    public void OnLine(int host, string line)
    {
        lock (_gate)
        {
            switch (line.Split(' '))
            {
                case ["start", string tenant, string token, string time]:
                    var term = new Term(tenant, long.Parse(token, null), long.Parse(time, null));
                    _terms.Add(term);
                    _running[(host, term.Token)] = term;
                    break;
                case ["stop", _, string token, string time]:
                    End((host, long.Parse(token, null)), long.Parse(time, null));
                    break;
                case ["mail", string order]:
                    _duplicateMails += _mailed.Add(int.Parse(order, null)) ? 0 : 1;
                    break;
                case ["billing", string id]:
                    _isBillingComplete.TryAdd(id, false);
                    break;
                case ["billed", string id, string missingCharges]:
                    _isBillingComplete[id] = missingCharges == "0";
                    break;
                default:
                    _lastLines.Enqueue($"host-{host + 1}: {line}");
                    if (_lastLines.Count > MaxLastLines)
                    {
                        _lastLines.Dequeue();
                    }

                    break;
            }
        }
    }

    public void OnExit(int host, long time)
    {
        lock (_gate)
        {
            _running.Keys.Where(key => key.Host == host).ToList().ForEach(key => End(key, time));
        }
    }

    private void End((int Host, long Token) key, long time)
    {
        if (_running.Remove(key, out Term? term))
        {
            term.End = time;
        }
    }

    private IEnumerable<(Term Previous, Term Next)> GetSuccessions() =>
        _terms.OrderBy(static term => term.Token).GroupBy(static term => term.Tenant).SelectMany(static terms => terms.Zip(terms.Skip(1)));

    private T Read<T>(Func<T> read)
    {
        lock (_gate)
        {
            return read();
        }
    }

    private sealed record Term(string Tenant, long Token, long Start)
    {
        public long End { get; set; } = long.MaxValue;
    }
}
