using System.Globalization;

namespace RaftSim.WhatIf.Nomad;

/// <summary>The addresses of the model's servers, which never change.</summary>
internal static class NomadAddresses
{
    /// <summary>Returns the address of a server.</summary>
    public static ServerAddress Of(int server) => new(string.Create(CultureInfo.InvariantCulture, $"s{server}:4647"));

    /// <summary>Returns the number of the server at an address.</summary>
    public static int NumberAt(ServerAddress address) =>
        int.Parse(address.Value.AsSpan(1..^":4647".Length), CultureInfo.InvariantCulture);
}
