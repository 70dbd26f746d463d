// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// The delay between two attempts of something that fails, for example of a connection. It doubles with each failure, up to a maximum. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// An attempt that lasts as long as the maximum counts as a success, so the delay starts again. A connection that opens and ends immediately
/// does not, because otherwise the attempts would follow each other without a limit.
/// </remarks>
/// <param name="time">Measures the duration of the attempts.</param>
/// <param name="first">The delay after the first failure. Must be greater than zero.</param>
/// <param name="max">The longest delay.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class GrowingDelay(TimeProvider time, TimeSpan first, TimeSpan max)
{
    private TimeSpan _last;
    private long _failed = time.GetTimestamp();

    /// <summary>Gets the delay until the next attempt. Call it once after each failure.</summary>
    public TimeSpan Next()
    {
        bool isFirst = _last == TimeSpan.Zero || time.GetElapsedTime(_failed) - _last >= max;
        TimeSpan next = isFirst ? first : 2 * _last;
        (_last, _failed) = (next < max ? next : max, time.GetTimestamp());
        return _last;
    }
}
