using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Runtime;

namespace RaftSim.Cli.Commands.Acl;

/// <summary><c>raftsim acl bootstrap</c> and <c>raftsim acl token</c>: create, read, change and delete tokens.</summary>
internal static class TokenCommands
{
    private static readonly string[] _listProperties =
    [
        "AccessorID", "CreateIndex", "CreateTime", "ExpirationTime", "Global", "ModifyIndex", "Name", "Policies", "Roles", "Type",
    ];

    /// <summary>Creates <c>bootstrap</c>.</summary>
    public static Command Bootstrap(Terminal terminal) => AclCommand.WithAction(
        new("bootstrap", "Creates the first management token. This works only once.\n\n"
            + "Keep its secret: the cluster cannot show it again.\n\n"
            + "Examples:\n"
            + "  raftsim acl bootstrap\n"
            + "  raftsim acl bootstrap -json secret.txt")
        {
            new Argument<string?>("file")
            {
                Description = "A file with a UUID to use as the secret; - for the standard input. By default it is random.",
                Arity = ArgumentArity.ZeroOrOne,
            },
            AclCall.JsonOption(),
        },
        terminal,
        BootstrapAsync);

    /// <summary>Creates <c>token</c>.</summary>
    public static Command Create(Terminal terminal)
    {
        Command create = AddEditOptions(new("create", "Creates a token, and prints its secret.\n\n"
            + "Keep the secret: the cluster cannot show it again.\n\n"
            + "Examples:\n"
            + "  raftsim acl token create -name board -policy board -ttl 8h\n"
            + "  raftsim acl token create -name admin -type management -json"));
        create.Add(ApiOptions.Value("ttl", "TIME", "How long the token is valid, such as 8h. By default it does not expire."));
        create.Add(ApiOptions.Flag("global", "Marks the token as valid in all regions; RaftSim has only one."));
        Command list = new("list", "Lists the tokens.\n\nExample:\n  raftsim acl token list") { AclCall.JsonOption() };
        Command info = new("info", $"Prints a token.\n\n{Example("info")}") { Accessor(), AclCall.JsonOption() };
        Command self = new("self", "Prints the token in use.\n\nExample:\n  raftsim acl token self") { AclCall.JsonOption() };
        Command update = AddEditOptions(new("update", "Changes the name, type or policies of a token, and keeps the rest.\n\n"
            + Example("update -policy board -policy backup")) { Accessor() });
        Command delete = new("delete", $"Deletes a token.\n\n{Example("delete")}") { Accessor() };
        return new("token", "Creates, reads, changes and deletes tokens.")
        {
            AclCommand.WithAction(create, terminal, CreateAsync),
            AclCommand.WithAction(list, terminal, ListAsync),
            AclCommand.WithAction(info, terminal, static async call => AclText.Token(call, await ReadAsync(call))),
            AclCommand.WithAction(self, terminal, SelfAsync),
            AclCommand.WithAction(update, terminal, UpdateAsync),
            AclCommand.WithAction(delete, terminal, DeleteAsync),
        };

        static string Example(string args) => $"Example:\n  raftsim acl token {args} 5b7fd453-d3f7-4814-81dc-fcfe6daedea5";
    }

    private static Argument<string> Accessor() => new("accessor")
    {
        Description = "The accessor ID of the token, as raftsim acl token list shows it.",
    };

    // Adds the options that both create and update have.
    private static Command AddEditOptions(Command command)
    {
        Option<string?> type = ApiOptions.Value(
            "type", "TYPE", "client, with the permissions of its policies, or management, with all. New ones default to client.");
        type.CompletionSources.Add("client", "management");
        command.Add(ApiOptions.Value("name", "NAME", "A human-readable name."));
        command.Add(new Option<string[]>("--policy")
        {
            Description = "A policy of a client token. Repeat the option to name all of them.",
            HelpName = "NAME",
        });
        command.Add(type);
        command.Add(AclCall.JsonOption());
        return AclCommand.WithUnsupported(command, AclCommand.NoRoles, "--role-name", "--role-id");
    }

    private static string[] GetPolicies(AclCall call) => call.Parsed.GetValue<string[]>("--policy") ?? [];

    private static JsonObject ApplyOptions(AclCall call, JsonObject token)
    {
        foreach ((string option, string member) in new[] { ("--name", "Name"), ("--type", "Type") })
        {
            if (call.Parsed.GetValue<string?>(option) is { Length: > 0 } value)
            {
                token[member] = value;
            }
        }

        if (GetPolicies(call) is { Length: > 0 } policies)
        {
            token["Policies"] = new JsonArray([.. policies.Select(static name => (JsonNode)name)]);
        }

        return token;
    }

    private static string GetAccessor(AclCall call) => call.Parsed.GetRequiredValue<string>("accessor");

    private static string GetPath(AclCall call, string errorPrefix) => GetAccessor(call) is { Length: > 0 } accessor
        ? "token/" + Uri.EscapeDataString(accessor)
        : throw UsageException.Verbatim(errorPrefix + "missing accessor ID");

    private static async Task BootstrapAsync(AclCall call)
    {
        const string ErrorPrefix = "Error reading provided token: ";
        string secret = call.Parsed.GetValue<string?>("file") switch
        {
            null or "" => "",

            // The usual "no such file" error would echo the secret.
            string file when Guid.TryParse(file, out _) && !File.Exists(Path.Combine(call.Terminal.CurrentDirectory, file)) =>
                throw UsageException.Verbatim(
                    ErrorPrefix + "the argument must be a file with the secret, or - for the standard input"),
            string file => TokenSecret.Trim(AclInput.Read(file, call.Terminal, ErrorPrefix)) is { Length: > 0 } chosen
                ? chosen
                : throw UsageException.Verbatim(ErrorPrefix + "the secret must not be empty or only white space"),
        };
        AclText.Token(call, await call.ObjectAsync("bootstrap", "Error bootstrapping: ", new() { ["BootstrapSecret"] = secret }));
    }

    private static async Task CreateAsync(AclCall call)
    {
        JsonObject token = ApplyOptions(call, new() { ["Type"] = "client", ["Global"] = call.Parsed.GetValue<bool>("--global") });
        if (call.Parsed.GetValue<string?>("--ttl") is { Length: > 0 } ttl)
        {
            token["ExpirationTTL"] = Duration.TryParse(ttl, out _, out string reason)
                ? ttl
                : throw UsageException.Verbatim($"Failed to parse TTL as time duration: {reason}");
        }

        await SaveAsync(call, "token", "Error creating token: ", token);
    }

    private static async Task UpdateAsync(AclCall call)
    {
        const string ErrorPrefix = "Error updating token: ";
        JsonObject token = ApplyOptions(call, await ReadAsync(call));
        await SaveAsync(call, GetPath(call, ErrorPrefix), ErrorPrefix, token);
    }

    // A token may reference a policy that is created later, so a missing policy is only a warning.
    private static async Task SaveAsync(AclCall call, string path, string errorPrefix, JsonObject token)
    {
        AclText.Token(call, await call.ObjectAsync(path, errorPrefix, token));
        foreach (string policy in GetPolicies(call))
        {
            string warning = $"Error fetching info on {policy} policy: ";
            try
            {
                await call.ObjectAsync(PolicyCommands.PathOf(policy, warning), warning);
            }
            catch (UsageException e)
            {
                await call.Terminal.Error.WriteLineAsync(CommandLine.FormatError(e.Message));
            }
        }
    }

    private static async Task ListAsync(AclCall call)
    {
        AclText.List(
            call, await call.ListAsync("tokens", "Error listing ACL tokens: "), _listProperties, "No tokens found",
            ["Name", "Type", "Global", "Accessor ID", "Expired"],
            token => [token["Name"], token["Type"], token["Global"], token["AccessorID"], HasExpired(token) ? "true" : "false"]);

        bool HasExpired(JsonObject token) =>
            DateTimeOffset.TryParse($"{token["ExpirationTime"]}", CultureInfo.InvariantCulture, out DateTimeOffset end)
            && end < call.Terminal.Time.GetUtcNow();
    }

    private static Task<JsonObject> ReadAsync(AclCall call)
    {
        const string ErrorPrefix = "Error fetching token: ";
        return call.ObjectAsync(GetPath(call, ErrorPrefix), ErrorPrefix);
    }

    private static async Task SelfAsync(AclCall call)
    {
        if (call.Parsed.GetValue<string?>(ApiOptions.TokenOption) is (null or "") && call.Terminal.EnvVar("NOMAD_TOKEN") is null)
        {
            throw UsageException.Verbatim("No token present in the environment or set via the CLI flag");
        }

        AclText.Token(call, await call.ObjectAsync("token/self", "Error fetching self token: "));
    }

    private static async Task DeleteAsync(AclCall call)
    {
        const string ErrorPrefix = "Error deleting token: ";
        await call.SendAsync(HttpMethod.Delete, GetPath(call, ErrorPrefix), ErrorPrefix);
        call.Terminal.Out.WriteOneLine($"Token {GetAccessor(call)} successfully deleted");
    }
}
