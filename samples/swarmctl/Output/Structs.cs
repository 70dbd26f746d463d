// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;

namespace Swarm.Samples.Swarmctl;

/// <summary>Creates messages with any fields, for output that is not an object of the API. JSON and templates can use them.</summary>
internal static class Structs
{
    /// <summary>Creates a message.</summary>
    /// <param name="fields">The names and the values of the fields.</param>
    /// <returns>The message.</returns>
    public static Struct Of(params (string Name, Value Value)[] fields)
    {
        var message = new Struct();
        foreach ((string name, Value value) in fields)
        {
            message.Fields.Add(name, value);
        }

        return message;
    }

    /// <summary>Creates a text value.</summary>
    public static Value Text(string text) => Value.ForString(text);

    /// <summary>Creates a time value, in RFC 3339.</summary>
    /// <param name="time">The time. Null if it is unknown.</param>
    public static Value Time(DateTimeOffset? time) =>
        time is { } known ? Value.ForString(Human.FormatTime(Timestamp.FromDateTimeOffset(known))) : Value.ForNull();

    /// <summary>Creates a list of messages.</summary>
    /// <typeparam name="T">The type of the objects.</typeparam>
    /// <param name="items">The objects.</param>
    /// <param name="convert">Converts an object.</param>
    public static Value List<T>(IEnumerable<T> items, Func<T, Struct> convert) =>
        Value.ForList([.. items.Select(i => Value.ForStruct(convert(i)))]);
}
